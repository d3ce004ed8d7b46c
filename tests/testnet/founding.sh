# Founds the testnet by docs/founding.md. Sourced by scripts/testnet.
# shellcheck shell=bash
# shellcheck disable=SC2154 # hosts.sh and stages.sh set the variables

# block TITLE: the manual's block whose first line is "# TITLE".
block() {
    awk -v title="# $1" '{ sub(/^   /, "") } $0 == title { on = 1; next } /^```/ { on = 0 } on' "${manual:-docs}"/{,*/}*.md | grep . ||
        fail "the manual has no block '$1'"
}

# type_block HOST TITLE [NAME=VALUE…]: runs that block. What it prints goes to HOST/typed.log.
type_block() {
    local block
    block=$(block "$2")
    on "$1" "${@:3}" bash -ec "set -o pipefail; ${preamble:-}"$'\n'"$block" >>"$lab/$1/typed.log" 2>&1 ||
        fail "$1 failed in '$2': $(tail -n 20 "$lab/$1/typed.log")"
}

# paste_block HOST TITLE [NAME=VALUE…]: continues after a failed command, as a terminal does, and fails only if the last one fails.
paste_block() { (preamble='set +e +o pipefail' type_block "$@") 2>/dev/null; }

# type_on TITLE HOST…
type_on() {
    local host
    for host in "${@:2}"; do type_block "$host" "$1" </dev/null; done
}

# computer_of HOST: where its operator's keys are.
computer_of() { if [ -d "$lab/p$1" ]; then echo "p$1"; else echo "$1"; fi; }
# The last one: a signer makes its governance key first.
mnemonic_of() { grep -oE '\b([a-z]+ ){23}[a-z]+$' "$lab/$(computer_of "$1")/typed.log" | tail -n 1; }
# account_of HOST [KEY]
account_of() { on "$(computer_of "$1")" nym-cli keys show "${2:-$1}" --address; }
# nym HOST ARGUMENT…: as that host's operator.
nym() { on "$1" nym-cli -c "$(home coordinator)/network.env" --from "$1" -o json "${@:2}"; }
# govern SIGNER ARGUMENT…: with its governance key.
govern() { on "p$1" nym-cli -c "$(home coordinator)/network.env" --from "$1-governance" -o json "${@:2}"; }
# The host of the first RPC endpoint, which lies.
liar() { sed -n 's|^NYXD=https://\(r.\).*|\1|p' "$(home coordinator)/network.env"; }
honest_rpc() { printf '%s\n' "${rpcs[@]}" | grep -vx "$(liar)" | head -n 1; }
# background HOST NAME COMMAND…: runs a program of this machine with that host's address.
background() { on_switch ip netns exec "$1" env --chdir="$(home "$1")" setsid --fork "${@:3}" </dev/null >"$lab/$1/$2.log" 2>&1; }

build_packages() {
    local package
    build_programs
    scripts/contracts ours
    for package in nym-node nym-api nym-cli nym-clients nym-credential-proxy; do
        deploy/debian/build --package "$package" "$built/${package%s}" "$shared/packages"
    done
    deploy/debian/build --package nym-vpnd "$built/nym-vpnd" "$shared/daemon"
    deploy/debian/build --package nyxd "$(scripts/nyxd build)" "$shared/packages"
} >/dev/null

name_hosts() {
    local host
    {
        echo 127.0.0.1 localhost
        for host in "${hosts[@]}"; do echo "$(address_of "$host") $host.test $host"; done
        echo "$(address_of n2) proxy.test"
    } | on "$1" tee /etc/hosts >/dev/null
    on "$1" sh -c "rm -f /etc/resolv.conf && echo nameserver $(address_of web) >/etc/resolv.conf"
}

# Pebble, Let's Encrypt's test server, validates requests and issues certificates as the real one does.
start_authority() {
    name_hosts ca
    on ca openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30 -subj /CN=ca.test \
        -addext subjectAltName=DNS:ca.test -keyout key.pem -out own.pem 2>/dev/null
    jq -n --arg home "$(home ca)" '{pebble: {listenAddress: ":14000", managementListenAddress: ":15000", httpPort: 80, tlsPort: 443,
        certificate: "\($home)/own.pem", privateKey: "\($home)/key.pem"}}' >"$(home ca)/pebble.json"
    on ca systemd-run --quiet --setenv=PEBBLE_{VA_NOSLEEP=1,WFE_NONCEREJECT=0,AUTHZREUSE=0} pebble -config "$(home ca)/pebble.json"
    eventually 60 "the certificate authority" on ca curl -fsS --cacert own.pem -o root.pem https://ca.test:15000/roots/0
}

# make_hosts FOLDER: all hosts share the packages in it, each other's names, and trust in the certificate authority.
make_hosts() {
    local base host
    base=$(debian_root bookworm systemd systemd-sysv dbus nginx certbot pebble sudo curl jq iproute2 ca-certificates openssl procps \
        libnginx-mod-stream nftables ufw systemd-resolved knot dnsutils isc-dhcp-client)
    start_switch
    create ca "$base" && boot ca
    start_authority

    create image "$base" && boot image
    name_hosts image
    install_on "$1"/*.deb image
    cat "$(home ca)"/{own,root}.pem | on image tee -a /etc/ssl/certs/ca-certificates.crt >/dev/null
    echo "server = https://ca.test:14000/dir" | on image tee -a /etc/letsencrypt/cli.ini >/dev/null
    # All hosts share one limit on inotify instances, and nobody logs in.
    on image systemctl mask --quiet systemd-logind.service console-getty.service systemd-ask-password-{console,wall}.path
    on image systemctl disable --quiet systemd-resolved knot
    halt image RTMIN+4
    on_switch umount "$lab/image/root"

    for host in "${computers[@]}" "${servers[@]}"; do
        create "$host" "$lab/image/disk:$base"
        boot "$host"
    done
    start_web
}

# serve_tls HOST PACKAGE EXAMPLE [NAME=VALUE…]
serve_tls() { type_block "$1" "server with TLS" PACKAGE="$2" EXAMPLE="$3" EMAIL=operator@ca.test "${@:4}" </dev/null; }

certificates() {
    local host
    for host in "${rpcs[@]}"; do serve_tls "$host" nyxd rpc.conf; done
    for host in "${signers[@]}" s5; do serve_tls "$host" nym-api nym-api.conf; done
    for host in "${gateways[@]}"; do serve_tls "$host" nym-node gateway.conf; done
    on s1 certbot renew --quiet --force-renewal --no-random-sleep-on-renew
}

# has_websocket HOST: curl keeps the upgraded connection until its time is up.
has_websocket() {
    on "$1" ss -Hltn 'sport = :26655' | grep . &&
        [ "$(on user curl -s --http1.1 --max-time 2 -o /dev/null -w '%{http_code}' -H 'Connection: Upgrade' -H 'Upgrade: websocket' \
            -H 'Sec-WebSocket-Version: 13' -H "Sec-WebSocket-Key: $(openssl rand -base64 16)" "https://$1.test/websocket")" = 101 ]
}

serve_websockets() {
    local host
    type_on "RPC operator: serve the WebSocket" "${rpcs[@]}"
    for host in "${rpcs[@]}"; do
        [ "$host" = "$(liar)" ] || eventually 120 "the WebSocket of $host" has_websocket "$host"
    done
}

plan_and_join() {
    local host plan printed founders=("${validators[@]}" "${rpcs[@]}" "${signers[@]}" "${owners[@]}")
    plan=$(home coordinator)/plan.toml
    type_on "coordinator: plan" coordinator
    on user nym-cli keys add user >"$lab/user/typed.log" 2>&1
    sed -i -e 's/^block_time = .*/block_time = "2s"/; s/^epoch = .*/epoch = "1m"/; s/^delay = .*/delay = "2m"/' \
        -e "s/^voting_period = \"4days\"/voting_period = \"3m\"/; /^\[funds.accounts\]/a $(account_of user) = 1000000" "$plan"
    for host in "${founders[@]}"; do cp "$plan" "$(home "$host")" && cp "$plan" "$(home "$(computer_of "$host")")"; done
    type_on "validator's server: keys" "${validators[@]}"
    for host in "${validators[@]}"; do
        mapfile -t printed < <(tail -n 2 "$lab/$host/typed.log")
        type_block "p$host" "validator, on their own computer: join" NAME="$host" HOST="$host.test" KEY="${printed[0]}" ID="${printed[1]}" </dev/null
    done
    type_on "RPC operator: join" "${rpcs[@]}"
    for host in "${signers[@]}"; do
        type_block "p$host" "signer, on their own computer: join" NAME="$host" HOST="$host.test" </dev/null
    done
    type_on "node owner, on their own computer: join" "${owners[@]}"
    for host in "${founders[@]}"; do cp "$(home "$(computer_of "$host")")/$host.join" "$(home coordinator)"; done
    for host in "${founders[@]}"; do cp "$(home coordinator)"/*.join "$(home "$host")"; done
}

serve_lies() { on "$(liar)" sh -c 'sed -i s/127.0.0.1:26657/127.0.0.1:26659/ /etc/nginx/conf.d/nyxd.conf && systemctl reload nginx'; }

# role_of HOST: the commands that precede the start of its node.
role_of() {
    if [[ " ${gateways[*]} " = *" $1 "* ]]; then block "gateway server: role"; else block "mixnode server: role"; fi
    [[ " ${exits[*]} " != *" $1 "* ]] || block "exit server: role"
}

# Nodes first and the chain last: the page allows any order.
start_services() {
    local host
    type_on "coordinator and node owner: genesis" coordinator "${owners[@]}"
    for host in "${nodes[@]}"; do
        on "$host" install -m 644 "$(home "o${host#n}")/network.env" /etc/nym/
        preamble="ulimit -n 1024; $(role_of "$host")" type_block "$host" "node server: start" \
            OWNER="$(account_of "o${host#n}")" OPTIONS="--http-access-token testnet" </dev/null
    done
    [ "$(on n1 curl -sS -o /dev/null -w '%{http_code}' http://n1.test:8080/api/v1/health)" = 503 ] ||
        fail "a node that waits for its chain does not say so"
    eventually 20 "a warning in the node's journal" on n1 journalctl -u nym-node -p warning --grep "waiting for the chain"
    ! grep ulimit "$lab/n6/typed.log" || fail "--init-only warns of a limit that the unit sets"
    for host in "${signers[@]}"; do mnemonic_of "$host" | type_block "$host" "signer: start"; done
    # One signer has no node of its own, and relies on the trust anchor.
    on s3 sed -i 's/^local_validator = .*/local_validator = ""/' /var/lib/nym-api/config/config.toml
    on s3 sh -c 'systemctl disable --now --quiet nyxd && systemctl restart nym-api'
    background "$(liar)" liar "$(command -v node)" "$repo/tests/testnet/liar.mjs"
    serve_lies
    type_on "validator and RPC operator: start" "${validators[@]}" "${rpcs[@]}"
    [ "$(grep -h '^genesis hash' "$lab"/*/typed.log | uniq -c | awk '{ print $1 }')" = $((12 + ${#owners[@]})) ] ||
        fail "the genesis hashes differ"
}

height() { nym user block current-height | jq -e .data; }
has_height() { [ "$(height)" -ge "$1" ]; }

deploy_and_bond() {
    local host bond
    eventually 180 "the chain's first blocks" has_height 3
    type_on "coordinator: deploy" coordinator
    for host in "${nodes[@]}"; do
        bond=$(grep -o 'nym-cli .* bond .*--from' "$lab/$host/typed.log")
        on "o${host#n}" bash -ec "$bond o${host#n}" >>"$lab/o${host#n}/typed.log" 2>&1 &
    done
    for host in "${nodes[@]}"; do wait -n || fail "a node was not bonded: $(tail -n 3 "$lab"/o?/typed.log)"; done
}

check_network() {
    # Not the page's three hours.
    eventually 600 "the checks to pass" on coordinator nym-cli network check genesis.json
    type_on "anybody: check" coordinator
    grep -E '^(ok|warning) ' "$lab/coordinator/typed.log" >&2
}

publish_genesis() { on r1 install -D -m 644 -t /var/www/html/.well-known/acme-challenge /etc/nym/genesis.json; }

# from_genesis HOST TITLE: runs a block that needs the published genesis.
from_genesis() {
    type_block "$@" GENESIS_URL=http://r1.test/.well-known/acme-challenge/genesis.json \
        HASH="$(sed -n 's/^genesis hash //p' "$lab/coordinator/typed.log" | head -n 1)"
}

prepare_lab() {
    [ ! -e "$lab" ] || fail "$lab exists: 'scripts/testnet down' removes a testnet"
    need ip iproute2 && need jq jq && need openssl openssl && need curl curl && need systemd-nspawn systemd-container && need pgrep procps
    need node nodejs
    mkdir -p "$shared/packages"
    stage "packages" build_packages
}

up() {
    prepare_lab
    stage "hosts" make_hosts "$shared/packages"
    stage "certificates" certificates
    stage "plan and join" plan_and_join
    stage "genesis and services" start_services
    stage "WebSockets" serve_websockets
    stage "deploy and bond" deploy_and_bond
    stage "check" check_network
    publish_genesis
    grep -q "contradict this one.*$(liar).test" "$lab/coordinator/typed.log" || fail "the lying endpoint was not named"
    say "the testnet runs; its env file is $(home coordinator)/network.env"
}
