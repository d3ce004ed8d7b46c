# A network of the last release is upgraded by docs/upgrade.md, while a paying client sends. Sourced by scripts/testnet.
# shellcheck shell=bash
# shellcheck disable=SC2154 # hosts.sh, release.sh and stages.sh set the variables

# n1 is the user's gateway, and n4 is upgraded late. The release's n2 cannot relay to the credential proxy on its own machine.
relays=(n1 n3 n5)

# They get the version 0, so that apt sees an upgrade also before the tree's version is raised.
release_packages() {
    local package
    build_release
    cd "$checkout" || return
    unset CARGO_TARGET_DIR
    # With a log of what it skips, the release packages nyxd although a registry's mirror lacks the crates for its notices.
    export NYM_SKIP_LOG=/dev/null
    for package in nym-node nym-api nym-cli nym-clients nym-credential-proxy; do
        deploy/debian/build --package $package "built/${package%s}" "$shared/released" 0
    done
    deploy/debian/build --package nym-vpnd built/nym-vpnd "$shared/released/daemon" 0
    deploy/debian/build --package nyxd "$(scripts/nyxd build)" "$shared/released" 0
}

# as_released COMMAND…: with the release's manual.
as_released() { manual=$checkout/docs "$@"; }
runs_release() { [[ $(on "$1" "$2" --version) = *$release* ]]; }
start_released_client() { as_released start_client --gateway "$(identity_of n1)"; }

# The user keeps the release's programs until the end.
still_serves() {
    eventually 120 "a ticketbook" buy_ticketbook
    goes_on
}

# finding_is_ok CHECK
finding_is_ok() { on coordinator nym-cli network check genesis.json | grep "^ok  *$1 "; }

# The signer s3 has no chain node.
upgrade_chain_nodes() {
    local at version followers=("${validators[@]}" "${rpcs[@]}" s1 s2 s4)
    version=$(cat deploy/nyxd/VERSION)
    install_on "$shared"/packages/nyxd_*.deb "${followers[@]}"
    at=$(($(height) + 120))
    validators_vote "validator: propose an upgrade" VERSION="$version" HEIGHT=$at
    await_upgrade "$version" $at "${followers[@]}"
    still_serves
}

# upgrade_signers HOST…
upgrade_signers() {
    local host
    for host; do
        cp "$shared"/packages/nym-api_*.deb "$(home "$host")"
        type_on "signer: upgrade" "$host"
        ! runs_release "$host" nym-api || fail "$host still has the release"
        serve_tls "$host" nym-api nym-api.conf
        eventually 180 "the doctor of $host" signer_is_well "$host"
        eventually 120 "the upgraded signer $host" signs "$host"
        still_serves
    done
}

roll_signer_back() {
    keeps_omitted_files type_block s2 "signer: roll back" PACKAGE="$(echo "$shared"/released/nym-api_*.deb)" </dev/null
    runs_release s2 nym-api || fail "s2 does not run the release"
    s2_issues
    on s2 rm -r /var/backups/nym-api-before-upgrade
    upgrade_signers s2
}

# For the user's first ticket.
release_pays() { eventually 300 "a payout by the release" holds '.paid > 0' node_earnings n1; }

# edit_vote_route SED-COMMAND: in each signer's nginx file.
edit_vote_route() {
    local host
    for host in "${signers[@]}"; do
        on "$host" sed -i "/batch-redeem-ecash-tickets/$1" /etc/nginx/conf.d/nym-api.conf
        on "$host" systemctl reload nginx
    done
}

# note_payout WORDS: leaves the proposal's id in the file `payout`, if n3 says these words of it.
note_payout() { node_earnings n3 | jq -er ".problem | capture(\"^proposal (?<id>[0-9]+) $1\").id" >"$lab/payout"; }
payout() { ask MULTISIG "{\"proposal\":{\"proposal_id\":$(cat "$lab/payout")}}"; }

# pause_payouts DURATION
pause_payouts() {
    local id
    id=$(pass pause-payouts "$1")
    govern s4 quorum execute "$id" >/dev/null
}

# The contract takes no request during a pause. So n3 requests its payout before, and gets its votes afterwards.
# A restart spares it the wait of up to five minutes between two attempts.
hold_payout() {
    pays o5 n3
    halt o5
    edit_vote_route 's/$/ return 503;/'
    fund_nodes n3
    on n3 systemctl restart nym-node
    eventually 420 "the request of n3" note_payout "is waiting for votes"
    pause_payouts 2days
    edit_vote_route 's/ return 503;//'
    on n3 systemctl restart nym-node
    eventually 420 "the votes for n3" note_payout "has passed"
}

resume_payout() {
    local payee before
    holds '.status == "passed"' payout >/dev/null || fail "the payout does not wait any more: $(payout)"
    payee=$(node_earnings n3 | jq -er 'select(.paid == 0).payee')
    before=$(balance_of "$payee")
    pause_payouts 0s
    eventually 300 "the payout's execution" holds '.status == "executed"' payout
    eventually 300 "n3 to count its payout" holds ".income > 0 and .income == $(balance_of "$payee") - $before" node_earnings n3
}

delegate() { nym user mixnet delegators delegate --mix-id 1 --amount 1000nym >/dev/null; }
delegator_reward() {
    ask MIXNET "{\"get_pending_delegator_reward\":{\"address\":\"$(account_of user)\",\"node_id\":1}}" | jq -e '.amount_earned.amount | tonumber'
}
stakes() {
    ask MIXNET '{"get_nym_node_bonds_paged":{}}' | jq -cS '.nodes[] | {node_id, owner, original_pledge, is_unbonding}'
    ask MIXNET '{"get_all_delegations":{}}' | jq -cS '.delegations[] | {node_id, owner, amount}'
}

note_holdings() {
    local host
    eventually 300 "a reward for the delegation" holds '. > 0' delegator_reward
    delegator_reward >"$lab/reward"
    stakes >"$lab/stakes"
    for host in "${nodes[@]}"; do node_earnings "$host" >"$lab/$host/earnings"; done
}

holdings_are_kept() {
    local host before
    for host in "${nodes[@]}"; do
        holds "$(cat "$lab/$host/earnings") as \$old | .lost == 0 and .taken >= \$old.taken and .paid >= \$old.paid and .income >= \$old.income" \
            node_earnings "$host" >/dev/null || fail "$host has lost tickets: $(cat "$lab/$host/earnings"), now $(node_earnings "$host")"
    done
    stakes | diff "$lab/stakes" - >&2 || fail "the stakes have changed"
    holds ". > $(cat "$lab/reward")" delegator_reward >/dev/null || fail "the delegation's reward has not grown"
    before=$(balance_of "$(account_of user)")
    nym user mixnet delegators undelegate --mix-id 1 >/dev/null
    eventually 300 "the delegation and its reward" holds ". > $before + 1000000000 + $(cat "$lab/reward")" balance_of "$(account_of user)"
}

migrate_contracts() {
    local id
    install_on "$shared"/packages/nym-cli_*.deb coordinator "${signers[@]/#/p}"
    cp "$(home coordinator)/network.env" "$(home ps1)"
    type_block ps1 "signer: propose the migrations" KEY=s1-governance </dev/null
    id=$(grep -oP 'quorum vote \K[0-9]+' "$lab/ps1/typed.log" | tail -n 1)
    holds '.actions | length > 0 and all(contains("the same as in the installed"))' govern s2 quorum show "$id" >/dev/null ||
        fail "the proposal is not of the installed code: $(govern s2 quorum show "$id")"
    govern s2 quorum vote "$id" yes >/dev/null
    govern s3 quorum vote "$id" yes >/dev/null
    eventually 300 "the migration" govern s4 quorum execute "$id"
    on coordinator nym-cli -c network.env network code >&2 || fail "a contract was not migrated: $(tail -n 20 "$lab/ps1/typed.log")"
    still_serves
}

# Leaves the options of the advised proposal in the file `floors`.
read_advice() {
    on coordinator nym-cli -o json network check genesis.json | jq -er '.[] | select(.check == "floors") | .advised |
        select(.layer > 0 and .entry > 0 and .exit > 0) | "--layer \(.layer)nym --entry \(.entry)nym --exit \(.exit)nym"' >"$lab/floors"
}

set_floors() {
    local id options
    eventually 300 "advice on the floors" read_advice
    read -ra options <"$lab/floors"
    id=$(pass floors "${options[@]}")
    eventually 300 "the floors" govern s4 quorum execute "$id"
    eventually 300 "an epoch with the floors" finding_is_ok floors
}

# upgrade_nodes HOST…
upgrade_nodes() {
    local host
    for host; do
        install_on "$shared"/packages/nym-node_*.deb "$host"
        [ "$(on "$host" nym-node --version)" = "$("$built/nym-node" --version)" ] || fail "$host does not run the new node"
        goes_on
    done
}

upgrade_proxy() {
    install_on "$shared"/packages/nym-credential-proxy_*.deb n2
    on n2 systemctl restart nym-credential-proxy
    eventually 60 "the proxy's doctor" on n2 bash -ec "$(block "proxy: check")"
}

# Everybody's nym-cli reads the coordinator's file, so the user's purchases are relayed throughout the upgrade.
list_gateways() {
    local host listed=()
    for host in "${relays[@]}"; do
        listed+=("wss://$(identity_of "$host")@$host.test:9001")
    done
    (IFS=, && echo "NYM_GATEWAYS=${listed[*]}") >>"$(home coordinator)/network.env"
    still_serves
}

# pays HOST GATEWAY [OPTION…]: a new client buys a ticketbook, pays that gateway and gets its messages back.
pays() {
    # shellcheck disable=SC2034 # new_client and stop_sending read it
    local client=$1 taken
    taken=$(node_earnings "$2" | jq -e .taken)
    cp "$(home coordinator)/network.env" "$(home "$1")"
    new_client --gateway "$(identity_of "$2")" "${@:3}"
    stop_sending
    eventually 300 "the signers to confirm a ticket of $2" holds ".taken > $taken and .unconfirmed + .lost == 0" node_earnings "$2"
}

buys_from_proxy() {
    on "$1" nym-vpnc -c network.env account proxy https://proxy.test
    on "$1" nym-vpnc account voucher "$(on n2 sudo -u nym-credential-proxy nym-credential-proxy voucher --books 6)"
    on "$1" nym-vpnc account obtain-ticketbooks --type wireguard
} >/dev/null

released_clients_pay() {
    { runs_release o1 nym-client && runs_release n4 nym-node; } || fail "o1 or n4 does not run the release"
    pays o1 n4
    pays o2 n5
    buys_from_proxy o1
    halt o1 && halt o2
}

# These clients stop unless they get the stakes. Signers, RPC nodes and the proxy listen on port 443, and gateways do not.
upgraded_clients_pay() {
    local host
    install_on "$shared"/packages/nym-{cli,clients}_*.deb o3 o4
    for host in o3 o4; do start_capture $host "dst port 443"; done
    pays o3 n2 --require-stake-floors true
    pays o4 n4 --require-stake-floors true
    buys_from_proxy o3
    ! grep ^IP "$lab"/o[34]/capture || fail "an upgraded client has contacted a server directly"
    for host in o3 o4; do stop_capture $host && halt $host; done
}

# fund_nodes HOST…: the release's gateways pay the fees of their payouts.
fund_nodes() {
    local host
    for host; do
        nym user account send "$(sed -n 's/^its account is \(n1[a-z0-9]*\).*/\1/p' "$lab/$host/typed.log")" 10nym >/dev/null
    done
}

# The upgraded n2 never has money.
gateways_are_paid() {
    local host
    holds '.paid == 0' node_earnings n4 >/dev/null || fail "n4 was paid before the upgrade"
    fund_nodes n4
    for host in n2 n4; do eventually 600 "a payout to $host" holds '.paid > 0' node_earnings $host; done
}

upgrade_last_node() {
    local host
    upgrade_nodes n4
    for host in "${nodes[@]}"; do eventually 420 "the doctor of $host" node_command "$host" doctor; done
}

roll_gateway_back() {
    [[ $(on n1 nym-node-rollback) = *$release* ]] || fail "n1 does not run the release"
    goes_on
    install_on --reinstall "$shared"/packages/nym-node_*.deb n1
    ! runs_release n1 nym-node || fail "n1 still runs the release"
    goes_on
}

connect_released_daemon() {
    bridge_on_443
    eventually 300 "the VPN gateway n5" on laptop sh -c \
        "rm -rf list; nym-vpnc --folder list -c $(home user)/network.env gateway list | grep $(identity_of n5)"
    connect_laptop "$shared/released/daemon" "$(home user)/network.env"
    eventually 60 "the released daemon's tunnel" connects laptop "${far[0]}"
}

refuses_wrong_network_files() {
    local change before copy=/var/lib/nym-vpnd/network.env
    before=$(on laptop cat $copy)
    for change in 's/^NYXD_CHAIN_ID=.*/&0/' "s/$(contract ECASH)/$(contract GROUP)/" '/^NYXD=/d' d; do
        sed "$change" "$(home coordinator)/network.env" >"$(home laptop)/network.env"
        if paste_block laptop "VPN user: renew the network file"; then fail "the change '$change' is accepted"; fi
        [ "$(on laptop cat $copy)" = "$before" ] || fail "the change '$change' has reached the daemon"
    done
}

upgrade_daemon() {
    start_capture laptop "dst host ${far[0]}"
    on laptop systemd-run --quiet bash -c "while sleep 0.02; do echo >/dev/udp/${far[0]}/9; done 2>/dev/null"
    install_on "$shared"/{packages/nym-clients,daemon/nym-vpnd}_*.deb laptop
    eventually 300 "the upgraded daemon's tunnel" connects laptop "${far[0]}"
    refuses_wrong_network_files
    sed 's/$/\r/' "$(home coordinator)/network.env" >"$(home laptop)/network.env"
    type_on "VPN user: renew the network file" laptop laptop
    if on laptop cmp -s /var/lib/nym-vpnd/network.env{,~}; then fail "the second renewal has replaced the earlier file"; fi
    eventually 300 "the tunnel with the renewed file" connects laptop "${far[0]}"
    # A resumed tunnel does not read the node list.
    eventually 300 "the daemon's list of gateways" on laptop nym-vpnc gateway list
    ! grep ^IP "$lab/laptop/capture" || fail "traffic has bypassed the tunnel"
    on laptop nym-vpnc disconnect >/dev/null
    eventually 30 "the capture to show unprotected traffic" grep -q ^IP "$lab/laptop/capture"
    stop_capture laptop
    halt laptop
}

tickets_of_user() {
    nym user ecash list-ticket-books --client-config "$(drill_config)" | jq -ce '[.ticketbooks[] | {id, ticketbook_type, tickets_left}] | select(length > 0)'
}

upgrade_client() {
    local address tickets
    stop_sending
    address=$(messages | jq .recipient)
    halt user && boot user
    tickets=$(tickets_of_user)
    install_on "$shared"/packages/nym-{cli,clients}_*.deb user
    [ "$(tickets_of_user)" = "$tickets" ] || fail "the user had the tickets $tickets, and has $(tickets_of_user)"
    cp "$(home coordinator)/network.env" "$(home user)"
    from_genesis user "newcomer: env"
    has_anchor
    grep -q ^NYM_GATEWAYS=wss "$(home user)/network.env" || fail "renewing the network file has removed its gateways"
    start_sending
    [ "$(messages | jq .recipient)" = "$address" ] || fail "the client has another address"
}

# The release's manual has six nodes, which all mix and are gateways, and one exit.
# shellcheck disable=SC2034,SC2317,SC2329 # founding.sh uses them
found_as_released() {
    unset 'nodes[6]' 'owners[6]'
    gateways=("${nodes[@]}")
    role_of() {
        [ "$1" != n6 ] || echo 'echo "ExitPolicy accept *:*" >/etc/nym/policy.txt
            OPTIONS+=" --mode exit-gateway --wireguard-enabled --exit-policy /etc/nym/policy.txt"'
    }
}

upgrade_from_release() {
    found_as_released
    need tcpdump tcpdump
    prepare_lab
    stage "packages of $release" release_packages
    stage "hosts" make_hosts "$shared/released"
    stage "certificates" as_released certificates
    stage "plan and join" as_released plan_and_join
    stage "genesis and services" as_released start_services
    stage "WebSockets" as_released serve_websockets
    stage "deploy and bond" as_released deploy_and_bond
    stage "check" as_released check_network
    # A gateway waits a day after its first payout, so n2, n3 and n4 must not request theirs yet.
    stage "fee accounts" fund_nodes n1 n5 n6
    publish_genesis
    stage "a paying client" start_released_client
    stage "a delegation" delegate
    stage "a credential proxy" as_released proxy_beside_node
    stage "gateways are listed" list_gateways
    stage "a payout by the release" release_pays
    stage "the floors are set" set_floors
    stage "a payout passes during a pause" hold_payout
    stage "stakes and earnings are noted" note_holdings
    # In the page's order. Nodes of each release meet the contracts of the other.
    stage "the signers are upgraded" upgrade_signers "${signers[@]}"
    stage "a signer is rolled back" roll_signer_back
    stage "all nodes but one are upgraded" upgrade_nodes n1 n2 n3 n5 n6
    stage "the proxy is upgraded" upgrade_proxy
    stage "the contracts are migrated" migrate_contracts
    stage "the chain is upgraded" upgrade_chain_nodes
    stage "the pending payout is made" resume_payout
    stage "the release's clients pay an old and a new gateway" released_clients_pay
    stage "upgraded clients pay a new and an old gateway" upgraded_clients_pay
    stage "a new and an old gateway are paid" gateways_are_paid
    stage "the last node is upgraded" upgrade_last_node
    stage "a gateway is rolled back" roll_gateway_back
    stage "the release's VPN daemon" connect_released_daemon
    stage "the daemon is upgraded" upgrade_daemon
    stage "the client is upgraded" upgrade_client
    stage "nothing is lost" nothing_is_lost
    stage "stakes and earnings are kept" holdings_are_kept
    print_stages
}
