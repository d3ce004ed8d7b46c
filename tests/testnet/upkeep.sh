# What operators do with their packages and units, by the manual. Part of the drill; sourced by scripts/testnet.
# shellcheck shell=bash
# shellcheck disable=SC2154 # hosts.sh and stages.sh set the variables

signs() { holds .body.hasSigningKeys on user curl -fsS "https://$1.test/v1/ecash/signer-status"; }

# Three of four signers are needed, so a purchase without s3 needs s2.
s2_issues() {
    eventually 120 "the key share of s2" signs s2
    # A restored signer refuses the deposits that precede its comparison with the others. This purchase makes it compare.
    buy_ticketbook
    on s3 systemctl stop nym-api
    eventually 300 "a ticketbook from s2" buy_ticketbook
    on s3 systemctl start nym-api
}

# keeps_omitted_files COMMAND…: the files that backups omit are still in the folder of s2 after the command.
# Empty files stand in for those of roles that s2 does not have.
keeps_omitted_files() {
    local before files=(/var/lib/nym-api/data/{monitor_tickets.sqlite,validator_rewards.json})
    on s2 sudo -u nym-api touch -a "${files[@]}"
    before=$(on s2 stat -c '%i %U' "${files[@]}")
    "$@"
    [ "$(on s2 stat -c '%i %U' "${files[@]}")" = "$before" ] || fail "s2 has lost files that backups omit"
}

restore_signer() {
    local identity round backup
    identity=$(on s2 sudo -u nym-api nym-api identity show --folder /var/lib/nym-api)
    type_block s2 "signer: back up"
    on s2 systemctl is-active --quiet nym-api-backup.timer || fail "the backup's timer does not run"
    for round in 2 3; do
        # The folders are named by the second.
        sleep 1
        on s2 systemctl start nym-api-backup || fail "backup $round failed: $(on s2 journalctl -n 20 -u nym-api-backup)"
    done
    [ "$(on s2 ls /var/backups/nym-api | grep -c Z)" = 2 ] || fail "the timer does not keep exactly two backups"
    backup=/var/backups/nym-api/$(on s2 ls /var/backups/nym-api | grep Z | tail -n 1)
    eventually 120 "the monitor's ticket store" on s2 test -s /var/lib/nym-api/data/monitor_tickets.sqlite
    echo damaged | on s2 tee /var/lib/nym-api/data/options.toml >/dev/null
    sleep 1
    if on s2 systemctl start nym-api-backup 2>/dev/null; then fail "the backup of a damaged signer is reported as good"; fi
    on s2 test -d /var/backups/nym-api/failed -a "$(on s2 ls /var/backups/nym-api | grep -c Z)" = 2 ||
        fail "the copy of a damaged signer counts as a backup"
    keeps_omitted_files type_block s2 "signer: restore" BACKUP="$backup"
    keeps_omitted_files paste_block s2 "signer: restore" BACKUP="$backup"
    s2_issues
    on s2 sh -c 'systemctl stop nym-api && rm -r /var/lib/nym-api/replaced-* /var/lib/nym-api/data'
    for round in 4 5; do
        sleep 1
        if on s2 systemctl start nym-api-backup 2>/dev/null; then fail "backup $round of a signer without data is reported as good"; fi
    done
    on s2 rm -r /var/lib/nym-api
    type_block s2 "signer: restore" BACKUP="$backup"
    [ "$(on s2 sudo -u nym-api nym-api identity show --folder /var/lib/nym-api)" = "$identity" ] || fail "it has another identity"
    s2_issues
}

reinstall_signer() {
    on s4 apt-get remove -y nym-api >/dev/null 2>&1
    [[ $(on s4 apt-get install -y "$shared"/packages/nym-api_*.deb 2>&1) = *"systemctl enable --now nym-api"* ]] ||
        fail "the installation does not say that the signer is disabled"
}

fail_node_upgrade() {
    local broken=$lab/broken/nym-node package before
    before=$(on n3 nym-node --version)
    # It can be packaged, but does not serve.
    printf '#!/bin/sh\ncase "$*" in *run*) exit 1 ;; esac\n' | install -D /dev/stdin "$broken"
    package=$(deploy/debian/build "$broken" "$shared/packages/broken" 99)
    if on n3 apt-get install -y "$package" >"$lab/n3/apt.log" 2>&1; then fail "the failed upgrade is reported as done"; fi
    [ "$(on n3 nym-node --version)" = "$before" ] || fail "the earlier node is not back: $(cat "$lab/n3/apt.log")"
    on n3 curl -fsS http://n3.test:8080/api/v1/health >/dev/null
    install_on --reinstall "$shared"/packages/nym-cli_*.deb n3
    [ -z "$(on n3 dpkg --audit)" ] || fail "a package is left half configured"
}

bridge_on_443() {
    type_block n5 "node server: bridge on port 443"
    on n5 ss -Hlun 'sport = :443' | grep -q . || fail "nothing listens on 443/udp"
}

# pay_proxy [OPTION…]: prints the transaction's hash.
pay_proxy() {
    nym user account send "$(account_of n2)" 100nym "$@" --memo "$(on user nym-vpnc -o json account get | jq -r .address)" | jq -er .transaction_hash
}

proxy_beside_node() {
    local code host
    for host in "${gateways[@]}"; do
        on "$host" sed -i 's|^NYM_VPN_APIS=.*|NYM_VPN_APIS=[{"url":"https://proxy.test/"}]|' /etc/nym/network.env
        on "$host" systemctl restart nym-node
    done
    on n2 nym-cli keys add n2 >>"$lab/n2/typed.log" 2>&1
    nym user account send "$(account_of n2)" 5000nym >/dev/null
    serve_tls n2 nym-credential-proxy credential-proxy.conf HOST=proxy.test
    block "/etc/nym/credential-proxy.env" | sed "s/\"…\"/\"$(mnemonic_of n2)\"/; s/…/$(openssl rand -hex 32)/; s/proxy.example/proxy.test/" |
        on n2 install -m 600 /dev/stdin /etc/nym/credential-proxy.env
    type_block n2 "proxy: start"
    code=$(tail -n 1 "$lab/n2/typed.log")
    eventually 60 "the proxy's doctor" on n2 bash -ec "$(block "proxy: check")"
    on user nym-vpnc -c network.env account proxy https://proxy.test >/dev/null
    pay_proxy >"$lab/early-transfer"
    on user nym-vpnc account voucher "$code" >/dev/null
    on user nym-vpnc account obtain-ticketbooks >/dev/null
}

restore_proxy() {
    local kept lost file dir=/var/lib/nym-credential-proxy voucher=(on n2 sudo -u nym-credential-proxy nym-credential-proxy voucher --books 6)
    kept=$("${voucher[@]}")
    on n2 nym-credential-proxy backup proxy.backup >/dev/null
    lost=$("${voucher[@]}")
    on n2 touch empty
    for file in missing empty; do
        if paste_block n2 "proxy: restore" BACKUP=$file; then fail "the $file backup is accepted"; fi
        on n2 test -s $dir/proxy.db -a ! -e $dir/replaced-1 || fail "the $file backup has replaced the database"
    done
    type_block n2 "proxy: restore" BACKUP=proxy.backup
    on n2 test -s $dir/replaced-1/proxy.db || fail "the previous database is gone"
    [ "$(on n2 stat -c %a $dir)" = 700 ] || fail "other users can enter the restored folder"
    on user nym-vpnc account voucher "$kept" >/dev/null
    if on user nym-vpnc account voucher "$lost" >/dev/null 2>&1; then fail "the proxy does not use the backup"; fi
    eventually 60 "the restored proxy's doctor" on n2 bash -ec "$(block "proxy: check")"
}

sell_credit() {
    local credit hash
    credit=$(on user nym-vpnc -o json account balance | jq -e .credit)
    on n2 sh -c 'echo NYM_CREDENTIAL_PROXY_BOOK_PRICE=100nym >>/etc/nym/credential-proxy.env && systemctl restart nym-credential-proxy'
    eventually 60 "the proxy's offer" holds .transfers on user curl -fsS https://proxy.test/api/public/v1/health
    eventually 60 "the selling proxy's doctor" on n2 bash -ec "$(block "proxy: check")"
    hash=$(pay_proxy --again)
    eventually 90 "the credit for a transfer" holds ".credit == $credit + 1" on user nym-vpnc -o json account transfer "$hash"
    [[ $(on user nym-vpnc account transfer "$(cat "$lab/early-transfer")" 2>&1) = *"records begin after"* ]] ||
        fail "the proxy does not refuse a transfer from before its start height"
}

spend_proxy_tickets() {
    on user nym-vpnc connect --wait >&2
    holds '[.sessions[].tickets] == [1, 1]' cat "$(home user)/.nym/vpnc/sessions.json" >/dev/null || fail "the VPN has not paid both hops"
    on user nym-vpnc disconnect >/dev/null
}

wallet_files() {
    local rest
    type_block "$(honest_rpc)" "RPC operator: serve REST"
    type_block coordinator "anybody: files for wallets" REST="https://$(honest_rpc).test/rest"
    rest=$(jq -r .rest "$(home coordinator)/keplr.json")
    eventually 120 "the REST endpoint" holds ".default_node_info.network == $(jq .chainId "$(home coordinator)/keplr.json")" \
        on user curl -fsS "$rest/cosmos/base/tendermint/v1beta1/node_info"
}
