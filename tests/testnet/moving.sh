# A node and a signer move to another host, by the manual's backups. Part of the drill; sourced by scripts/testnet.
# shellcheck shell=bash
# shellcheck disable=SC2154 # hosts.sh and stages.sh set the variables

node_command() { on "$1" sudo -u nym-node nym-node "${@:2}" --folder /var/lib/nym-node; }
signer_command() { on "$1" sudo -u nym-api nym-api "${@:2}" --folder /var/lib/nym-api; }
node_identity() { node_command "$1" node-details | jq -ce 'with_entries(select(.key | contains("sphinx") | not))'; }
node_earnings() { node_command "$1" earnings -o json; }
pending_reward() { ask MIXNET "{\"get_pending_operator_reward\":{\"address\":\"$(account_of o4)\"}}" | jq -e '.amount_earned.amount | tonumber'; }

# take_name HOST PACKAGE EXAMPLE: the spare host gets that host's DNS name, a certificate for it, and its network file.
take_name() {
    local host
    on "$1" systemctl disable --quiet --now nginx
    for host in "${hosts[@]}"; do
        [ ! -s "$lab/$host/pid" ] || on "$host" sed -i "s/^$(address_of "$1") /$(address_of spare) /" /etc/hosts
    done
    # The certificate authority keeps names for a few seconds.
    eventually 120 "a certificate for $1.test" serve_tls spare "$2" "$3" HOST="$1.test"
    on "$1" cat /etc/nym/network.env | on spare install -m 644 /dev/stdin /etc/nym/network.env
}

# spend_at HOST ID: a new client buys a ticketbook, and the node n4, which runs on that host, takes a ticket.
spend_at() {
    local taken
    taken=$(node_earnings "$1" | jq -e .taken)
    eventually 300 "a client of the node on $1" on o4 nym-client -c network.env websocket init --id "$2" \
        --gateway "$(identity_of "$1")" --enabled-credentials-mode
    eventually 300 "a ticketbook" \
        nym user ecash issue-ticket-book --client-config "$(find "$(home o4)/.nym" -path "*/$2/*" -name config.toml)"
    # shellcheck disable=SC2016 # the inner shell expands it
    on o4 setsid --fork sh -c 'echo $$ >client.pid && exec nym-client websocket run --id "$0"' "$2" </dev/null >"$lab/o4/$2.log" 2>&1
    eventually 300 "a ticket on $1 ($lab/o4/$2.log)" holds ".taken > $taken" node_earnings "$1"
    on o4 kill "$(cat "$(home o4)/client.pid")"
}

# signer_is_well HOST: without an RPC node of its own, its doctor also finds the lying endpoint.
signer_is_well() {
    local report
    report=$(signer_command "$1" doctor) || true
    echo "$report"
    grep -q '^ok  *share  */' <<<"$report" && ! grep '^FAILED' <<<"$report" | grep -qv "^FAILED  *node .*$(liar).test"
}

move_signer() {
    local identity backup
    identity=$(signer_command s3 identity show)
    on s3 systemctl disable --quiet --now nym-api
    type_block s3 "signer: back up"
    on s3 systemctl disable --quiet --now nym-api-backup.timer
    backup=$(on s3 ls /var/backups/nym-api | grep Z | tail -n 1)
    on s3 tar -C /var/backups/nym-api -c "$backup" shares | on spare tar -C /var/backups/nym-api -x
    on s3 rm -r /var/lib/nym-api /var/backups/nym-api
    take_name s3 nym-api nym-api.conf
    type_block spare "signer: restore" BACKUP="/var/backups/nym-api/$backup"
    [ "$(signer_command spare identity show)" = "$identity" ] || fail "the signer has another identity"
    eventually 300 "the moved signer's doctor" signer_is_well spare
}

move_node() {
    local identity earnings reward
    spend_at n4 before-move
    identity=$(node_identity n4)
    type_block n4 "old node server: stop and back up"
    earnings=$(node_earnings n4)
    mv "$(home n4)/node-backup" "$(home spare)"
    on n4 rm -r /var/lib/nym-node
    take_name n4 nym-node gateway.conf
    type_block spare "new node server: restore"
    # shellcheck disable=SC2016 # the inner shell expands it
    preamble='nym-cli() { command nym-cli "${@/#owner/$NAME}"; }' type_block o4 "node owner: new address" NEW_IP="$(address_of spare)"

    [ "$(node_identity spare)" = "$identity" ] || fail "the node has other keys, accounts or modes: $(node_identity spare)"
    eventually 20 "the earnings from before the move, $earnings" \
        holds "$earnings as \$old | [.account, .payee, .lost] == (\$old | [.account, .payee, .lost])
            and .taken >= \$old.taken and .income >= \$old.income and .recovered == \$old.recovered" node_earnings spare
    eventually 420 "the moved node's doctor" node_command spare doctor
    reward=$(pending_reward)
    eventually 420 "a reward after the move" holds ". > $reward" pending_reward
}

# Three of four signers are needed, so a purchase without s2 needs the moved one.
moved_servers_earn() {
    on s2 systemctl stop nym-api
    spend_at spare after-move
    on s2 systemctl start nym-api
}

move_servers() {
    stage "a signer moves to another host" move_signer
    stage "a node moves to another host" move_node
    stage "the moved signer issues, and the moved node takes the ticket" moved_servers_earn
}
