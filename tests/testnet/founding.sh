# Founds the testnet by docs/founding.md. Sourced by scripts/testnet.
# shellcheck shell=bash
# shellcheck disable=SC2154 # hosts.sh and stages.sh set the variables

home() { echo "$lab/$1/home"; }

# type_block HOST TITLE [NAME=VALUE…]: runs the page's block whose first line is "# TITLE". What it prints goes to HOST/typed.log.
type_block() {
    local block
    block=$(awk -v title="# $2" '$0 == title { on = 1; next } /^```/ { on = 0 } on' docs/founding.md)
    [ -n "$block" ] || fail "docs/founding.md has no block '$2'"
    [ "$2" = "server with TLS" ] || grep -v '^ ' <<<"$block" >>"$lab/$1/commands"
    on "$1" "${@:3}" bash -ec "$block" >>"$lab/$1/typed.log" 2>&1 || fail "$1 failed in '$2': $(tail -n 20 "$lab/$1/typed.log")"
}

# type_on TITLE HOST…
type_on() {
    local host
    for host in "${@:2}"; do type_block "$host" "$1" </dev/null; done
}

mnemonic_of() { grep -oE '\b([a-z]+ ){23}[a-z]+$' "$lab/$1/typed.log" | head -n 1; }
account_of() { on "$1" nym-cli keys show "$1" --address; }
# nym HOST ARGUMENT…: as that host's operator.
nym() { on "$1" nym-cli -c "$lab/coordinator/home/network.env" --from "$1" -o json "${@:2}"; }

build_packages() {
    local package
    build_programs
    scripts/contracts ours
    for package in nym-node nym-api nym-cli nym-clients; do
        deploy/debian/build --package "$package" "$built/${package%s}" "$lab/packages"
    done
    deploy/debian/build --package nyxd "$(scripts/nyxd build)" "$lab/packages"
    # Only the hosts install it: on this machine it would start serving.
    command -v nginx >/dev/null || (apt_refresh && cd "$lab/packages" && apt-get download -qq nginx nginx-common)
} >/dev/null

# What all hosts share: the packages, each other's names, and a certificate authority.
make_image() {
    local host key=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30)
    boot image
    on image install -t /usr/local/bin "$repo"/tests/testnet/{systemctl,sudo}
    on image dpkg --install --force-depends "$lab"/packages/*.deb >"$lab/image/dpkg.log" 2>&1 || fail "$(cat "$lab/image/dpkg.log")"
    on image rm -f /etc/nginx/sites-enabled/default /etc/hosts /etc/resolv.conf
    { echo 127.0.0.1 localhost && for host in "${hosts[@]}"; do echo "$(address_of "$host") $host.test"; done; } |
        on image tee /etc/hosts >/dev/null
    echo nameserver 127.0.0.1 | on image tee /etc/resolv.conf >/dev/null
    openssl req -x509 "${key[@]}" -subj /CN=testnet -keyout "$lab/ca.key" 2>/dev/null |
        on image tee -a /etc/ssl/certs/ca-certificates.crt >"$lab/ca.pem"
    halt image

    boot switch
    on switch ip link add bridge up type bridge
    for host in "${hosts[@]}"; do
        boot "$host"
        connect "$host"
        on "$host" mkdir -p "/etc/letsencrypt/live/$host.test"
        on "$host" openssl req -x509 "${key[@]}" -subj "/CN=$host.test" -CA "$lab/ca.pem" -CAkey "$lab/ca.key" \
            -addext "subjectAltName=DNS:$host.test" -addext basicConstraints=CA:FALSE \
            -keyout "/etc/letsencrypt/live/$host.test/privkey.pem" -out "/etc/letsencrypt/live/$host.test/fullchain.pem" 2>/dev/null
    done
    for host in "${rpcs[@]}"; do type_block "$host" "server with TLS" PACKAGE=nyxd EXAMPLE=rpc.conf; done
    for host in "${signers[@]}" s5; do type_block "$host" "server with TLS" PACKAGE=nym-api EXAMPLE=nym-api.conf; done
    for host in "${nodes[@]}"; do type_block "$host" "server with TLS" PACKAGE=nym-node EXAMPLE=gateway.conf; done
}

plan_and_join() {
    local host plan founders=("${validators[@]}" "${rpcs[@]}" "${signers[@]}" "${owners[@]}")
    plan=$(home coordinator)/plan.toml
    type_on "coordinator: plan" coordinator
    on user nym-cli keys add user >"$lab/user/typed.log" 2>&1
    sed -i -e 's/^block_time = .*/block_time = "2s"/; s/^epoch = .*/epoch = "1m"/; s/^delay = .*/delay = "2m"/' \
        -e "s/^voting_period = \"2days\"/voting_period = \"1m\"/; /^\[funds.accounts\]/a $(account_of user) = 1000000" "$plan"
    for host in "${founders[@]}"; do cp "$plan" "$(home "$host")"; done
    type_on "validator: join" "${validators[@]}"
    type_on "RPC operator: join" "${rpcs[@]}"
    type_on "signer: join" "${signers[@]}"
    type_on "node owner, on their own computer: join" "${owners[@]}"
    for host in "${founders[@]}"; do cp "$(home "$host")/$host.join" "$(home coordinator)"; done
    for host in "${founders[@]}"; do cp "$(home coordinator)"/*.join "$(home "$host")"; done
}

# Nodes first and the chain last: the page allows any order.
start_services() {
    local host mode
    type_on "coordinator and node owner: genesis" coordinator "${owners[@]}"
    for host in "${nodes[@]}"; do
        on "$host" install -m 644 "$(home "o${host#n}")/network.env" /etc/nym/
        mode=()
        if [ "$host" = n6 ]; then
            # `*` does not cover the testnet's range.
            echo 'ExitPolicy accept 203.0.113.0/24:*' | on n6 tee /etc/nym/policy.txt >/dev/null
            mode=(NYMNODE_MODE=exit-gateway NYMNODE_EXIT_POLICY=/etc/nym/policy.txt)
        fi
        type_block "$host" "node server: start" OWNER="$(account_of "o${host#n}")" NYMNODE_HTTP_ACCESS_TOKEN=testnet "${mode[@]}" </dev/null
    done
    for host in "${signers[@]}"; do mnemonic_of "$host" | type_block "$host" "signer: start"; done
    type_on "validator and RPC operator: start" "${validators[@]}" "${rpcs[@]}"
    [ "$(grep -h '^genesis hash' "$lab"/*/typed.log | uniq -c | awk '{ print $1 }')" = 18 ] || fail "the genesis hashes differ"
}

height() { nym user block current-height | jq -e .data; }
has_height() { [ "$(height)" -ge "$1" ]; }

deploy_and_bond() {
    local host bond
    eventually 180 "the chain's first blocks" has_height 3
    type_on "coordinator: deploy" coordinator
    for host in "${nodes[@]}"; do
        bond=$(grep -o 'nym-cli .* bond .*--from' "$lab/$host/typed.log")
        echo "$bond" >>"$lab/o${host#n}/commands"
        on "o${host#n}" bash -ec "$bond o${host#n}" >>"$lab/o${host#n}/typed.log" 2>&1 &
    done
    for host in "${nodes[@]}"; do wait -n || fail "a node was not bonded: $(tail -n 3 "$lab"/o?/typed.log)"; done
}

check_network() {
    local host count
    # Not the page's three hours.
    eventually 600 "the checks to pass" on coordinator nym-cli network check genesis.json
    type_on "anybody: check" coordinator
    grep -E '^(ok|warning) ' "$lab/coordinator/typed.log" >&2
    for host in coordinator "${validators[@]}" "${rpcs[@]}" "${signers[@]}" "${nodes[@]}"; do
        count=$(cat "$lab/$host/commands" "$lab/o${host#n}/commands" 2>/dev/null | wc -l || true)
        [ "$count" -le 5 ] || fail "the operator of $host has typed $count commands"
    done
    for host in "${nodes[@]}"; do
        nym user account send "$(sed -n 's/^its account is \(n1[a-z0-9]*\).*/\1/p' "$lab/$host/typed.log")" 10nym >/dev/null
    done
}

up() {
    [ ! -e "$lab" ] || fail "$lab exists: 'scripts/testnet down' removes a testnet"
    need ip iproute2 && need jq jq && need openssl openssl && need curl curl && need systemd-sysusers systemd
    mkdir -p "$lab/packages"
    stage "packages" build_packages
    stage "hosts" make_image
    stage "plan and join" plan_and_join
    stage "genesis and services" start_services
    stage "deploy and bond" deploy_and_bond
    stage "check" check_network
    say "the testnet runs; its env file is $(home coordinator)/network.env"
}
