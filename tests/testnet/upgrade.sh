# A network of the last release is upgraded by docs/upgrade.md, while a paying client sends. Sourced by scripts/testnet.
# shellcheck shell=bash
# shellcheck disable=SC2154 # hosts.sh and stages.sh set the variables

release=5f2fba63
checkout=${XDG_CACHE_HOME:-$HOME/.cache}/nym/release-$release

release_packages() {
    local package
    if [ ! -d "$checkout/packages/daemon" ]; then
        git cat-file -e "$release^{commit}" || fail "the commit $release is missing: run 'git fetch --unshallow'"
        mkdir -p "$checkout" && git archive $release | tar --extract --directory "$checkout"
        cd "$checkout" || return
        unset CARGO_TARGET_DIR CARGO_INCREMENTAL NYM_SKIP_BUILD NYM_CLIPPY
        export NYM_PROFILE=dev
        NYM_COMMIT=$release cargo build --locked --workspace --bin=nym-{node,api,cli,client,vpnc,vpnd}
        scripts/contracts ours
        for package in nym-node nym-api nym-cli nym-clients; do
            deploy/debian/build --package $package "target/debug/${package%s}" target/packages
        done
        deploy/debian/build --package nym-vpnd target/debug/nym-vpnd target/packages/daemon
        deploy/debian/build --package nyxd "$(scripts/nyxd build)" target/packages
        rm -rf packages
        mv target/packages . && rm -r target
    fi
    cp -r "$checkout/packages" "$shared/released"
}

# as_released COMMAND…: with the release's manual, and its own version of the steps that differ from today's.
as_released() {
    # shellcheck disable=SC2034 # block reads it
    local manual=$checkout/docs
    eval "$(sed -n '/^plan_and_join()/,/^}/p; /^start_services()/,/^}/p' "$checkout/tests/testnet/founding.sh")"
    "$@"
}

# The user keeps the release's programs until the end.
still_serves() {
    eventually 120 "a ticketbook" buy_ticketbook
    goes_on
}

upgrade_released_chain() {
    local at version
    version=$(cat deploy/nyxd/VERSION)
    install_on "$shared"/packages/nyxd_*.deb "${validators[@]}" "${rpcs[@]}"
    at=$(($(height) + 50))
    validators_vote "validator: propose an upgrade" VERSION="$version" HEIGHT=$at
    install_on "$shared"/packages/nym-cli_*.deb coordinator "${signers[@]}" "${nodes[@]}"
    await_upgrade "$version" $at "${validators[@]}" "${rpcs[@]}"
    validators_vote "validator: change the voting rules" DELAY=120
    still_serves
}

migrate_contracts() {
    local id ids
    type_block s1 "signer: propose the migrations"
    ids=$(nym s1 quorum proposals --governance | jq -e '.[] | select(.status == "open") | .id' | sort -n)
    for id in $ids; do
        nym s2 quorum vote "$id" yes >/dev/null &
        nym s3 quorum vote "$id" yes >/dev/null
        wait $!
    done
    for id in $ids; do eventually 300 "the migration $id" nym s4 quorum execute "$id"; done
    still_serves
}

upgrade_signers() {
    local host
    for host in "${signers[@]}"; do
        from_genesis "$host" "operator: renew the network file"
        cp "$shared"/packages/nym-api_*.deb "$(home "$host")"
        type_block "$host" "signer: upgrade" </dev/null
        serve_tls "$host" nym-api nym-api.conf
        eventually 120 "the upgraded signer $host" signs "$host"
        still_serves
    done
}

roll_signer_back() {
    keeps_omitted_files type_block s2 "signer: roll back" PACKAGE="$(echo "$shared"/released/nym-api_*.deb)" </dev/null
    [[ $(on s2 nym-api --version) = *$release* ]] || fail "s2 does not run the release"
    s2_issues
    on s2 rm -r /var/backups/nym-api-before-0.2.0
    type_block s2 "signer: upgrade" </dev/null
    eventually 120 "the signer's second upgrade" signs s2
    still_serves
}

name_governance_keys() {
    local host
    for host in "${signers[@]}"; do
        on "$host" nym-cli keys add "$host-governance" >/dev/null 2>&1
        nym "$host" account send "$(account_of "$host" "$host-governance")" 10nym >/dev/null
        nym "$host" quorum governance-key "$(account_of "$host" "$host-governance")" --yes >/dev/null
    done
    on s1 nym-cli -c /etc/nym/network.env network check | grep '^ok *governance' >&2
}

upgrade_nodes() {
    local host
    for host in "${nodes[@]}"; do
        from_genesis "$host" "operator: renew the network file"
        install_on "$shared"/packages/nym-node_*.deb "$host"
        [ "$(on "$host" nym-node --version)" = "$("$built/nym-node" --version)" ] || fail "$host does not run the new node"
        goes_on
    done
    still_serves
}

roll_gateway_back() {
    local host gateway address
    address=$(messages | jq -r .recipient)
    for host in "${nodes[@]}"; do
        if [[ $address = *@"$(identity_of "$host")" ]]; then gateway=$host; fi
    done
    [[ $(on "$gateway" nym-node-rollback) = *$release* ]] || fail "$gateway does not run the release"
    goes_on
    install_on --reinstall "$shared"/packages/nym-node_*.deb "$gateway"
    [[ $(on "$gateway" nym-node --version) != *$release* ]] || fail "$gateway still runs the release"
    goes_on
}

upgrade_client() {
    local address
    stop_sending
    address=$(messages | jq .recipient)
    halt user && boot user
    install_on "$shared"/packages/nym-{cli,clients}_*.deb user
    from_genesis user "newcomer: env"
    has_anchor
    start_sending
    [ "$(messages | jq .recipient)" = "$address" ] || fail "the client has another address"
}

second_start_after_upgrade() {
    install_on "$shared"/packages/nym-clients_*.deb o1
    second_client_start
}

connect_released_daemon() {
    local host
    for host in n5 n6; do type_block $host "node server: bridge on port 443"; done
    start_web
    prepare_exit
    for host in n5 n6; do
        eventually 300 "the VPN gateway $host" on laptop sh -c \
            "rm -rf list; nym-vpnc --folder list -c $(home coordinator)/network.env gateway list | grep $(identity_of $host)"
    done
    connect_laptop "$shared/released/daemon" "$(home coordinator)/network.env"
    eventually 60 "the released daemon's tunnel" connects laptop "${far[0]}"
}

refuses_wrong_network_files() {
    local change before copy=/var/lib/nym-vpnd/network.env
    before=$(on laptop cat $copy)
    for change in 's/^NYXD_CHAIN_ID=.*/&0/' "s/$(contract ECASH)/$(contract GROUP)/" '/^NYXD=/d' d; do
        sed "$change" "$(home user)/network.env" >"$(home laptop)/network.env"
        if paste_block laptop "VPN user: renew the network file"; then fail "the change '$change' is accepted"; fi
        [ "$(on laptop cat $copy)" = "$before" ] || fail "the change '$change' has reached the daemon"
    done
}

upgrade_daemon() {
    local verified=/var/lib/nym-vpnd/nodes.trust.json
    start_capture laptop "dst host ${far[0]}"
    on laptop systemd-run --quiet bash -c "while sleep 0.02; do echo >/dev/udp/${far[0]}/9; done 2>/dev/null"
    install_on "$shared"/{packages/nym-clients,daemon/nym-vpnd}_*.deb laptop
    eventually 300 "the upgraded daemon's tunnel" connects laptop "${far[0]}"
    on laptop test ! -e $verified || fail "the release's network file already has an anchor"
    refuses_wrong_network_files
    sed 's/$/\r/' "$(home user)/network.env" >"$(home laptop)/network.env"
    type_on "VPN user: renew the network file" laptop laptop
    if on laptop cmp -s /var/lib/nym-vpnd/network.env{,~}; then fail "the second renewal has replaced the earlier file"; fi
    eventually 300 "the tunnel with the renewed file" connects laptop "${far[0]}"
    # A resumed tunnel does not read the node list.
    eventually 300 "the daemon to verify a block" on laptop sh -c "nym-vpnc gateway list && test -s $verified"
    ! grep ^IP "$lab/laptop/capture" || fail "traffic has bypassed the tunnel"
    on laptop nym-vpnc disconnect >/dev/null
    eventually 30 "the capture to show unprotected traffic" grep -q ^IP "$lab/laptop/capture"
    stop_capture laptop
    halt laptop
}

upgrade_from_release() {
    # That release kept the operators' keys on their servers.
    # shellcheck disable=SC2034 # make_hosts reads it
    computers=(coordinator user "${owners[@]}")
    need tcpdump tcpdump
    prepare_lab
    stage "packages of $release" release_packages
    stage "hosts" make_hosts "$shared/released"
    stage "certificates" certificates
    stage "plan and join" as_released plan_and_join
    # The release's steps make it an exit through its environment.
    echo 'Defaults env_keep += "NYMNODE_*"' | on n6 tee /etc/sudoers.d/nym >/dev/null
    stage "genesis and services" as_released start_services
    stage "deploy and bond" as_released deploy_and_bond
    stage "check" as_released check_network
    stage "a paying client" as_released start_client
    stage "the chain is upgraded" upgrade_released_chain
    stage "the contracts are migrated" migrate_contracts
    stage "the signers are upgraded" upgrade_signers
    stage "a signer is rolled back" roll_signer_back
    stage "the signers name governance keys" name_governance_keys
    stage "the nodes are upgraded" upgrade_nodes
    stage "a gateway is rolled back" roll_gateway_back
    stage "the client is upgraded" upgrade_client
    stage "a second start of nym-client" second_start_after_upgrade
    stage "the release's VPN daemon" connect_released_daemon
    stage "the daemon is upgraded" upgrade_daemon
    stage "nothing is lost" nothing_is_lost
    print_stages
}
