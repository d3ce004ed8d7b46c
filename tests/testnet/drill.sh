# What a network has to survive, while a paying client sends. Sourced by scripts/testnet.
# shellcheck shell=bash
# shellcheck disable=SC2154 # hosts.sh and stages.sh set the variables

# Operators who watch only their own service.
declare -A watched=([s1]=nym-api [v1]=nyxd [n4]=nym-node)

contract() { sed -n "s/^$1_CONTRACT_ADDRESS=//p" "$(home coordinator)/network.env"; }
ask() { nym user cosmwasm query "$(contract "$1")" "$2"; }
holds() { "${@:2}" | jq -e "$1"; }
# The host of the client that sends.
client=user
messages() { cat "$(home $client)/messages.json"; }
drill_config() { find "$(home $client)/.nym" -path '*/drill/*' -name config.toml; }
buy_ticketbook() { nym $client ecash issue-ticket-book --client-config "$(drill_config)" >/dev/null; }
balance_of() { nym user account balance "$1" --denom unym | jq -er '.balances[0].amount'; }
supply() { on r1 nyxd query bank total --output json | jq -c .supply; }

firing() {
    local host
    for host in "$@"; do
        on "$host" curl -fsS http://127.0.0.1:9099/api/v1/alerts |
            jq -r '.data.alerts[] | select(.state == "firing") | .labels.alertname' || echo "no answer from $host"
    done | sort -u
}
is_silent() { ! firing "${!watched[@]}" | grep .; }
fires() { firing "$1" | grep -x "$2"; }

# The shipped files, with the one job that this operator has.
start_prometheus() {
    local host job
    for host in "${!watched[@]}"; do
        job=${watched[$host]}
        on "$host" cp "/usr/share/doc/$job/examples/$job.rules.yml" .
        awk -v job="$job" '/job_name:/ { skips = $3 != job } !skips' deploy/prometheus/prometheus.yml |
            sed 's/credentials: .*/credentials: testnet/' >"$(home "$host")/prometheus.yml"
        # nyxd's gRPC has the default port.
        background "$host" prometheus prometheus --config.file=prometheus.yml --storage.tsdb.path=prometheus \
            --web.listen-address=127.0.0.1:9099
    done
}

has_anchor() {
    grep -qE '^NYXD_TRUST_ANCHOR=[0-9]+:' "$(home user)/network.env" || fail "the user has no recent anchor: $(tail "$lab/user/typed.log")"
}

# start_client [OPTION…]
start_client() {
    supply >"$lab/supply"
    from_genesis user "newcomer: env"
    new_client "$@"
}

# new_client [OPTION…]
new_client() {
    on $client nym-client -c network.env websocket init --id drill --enabled-credentials-mode --no-cover "$@" >/dev/null
    buy_ticketbook
    start_sending
}

start_sending() {
    rm -f "$(home $client)"/{stop,messages.json}
    on $client setsid --fork nym-client websocket run --id drill </dev/null >>"$lab/$client/client.log" 2>&1
    eventually 120 "the client" on $client bash -c ': </dev/tcp/127.0.0.1/1977'
    background $client sender "$(command -v node)" --experimental-websocket "$repo/tests/testnet/sender.mjs"
    goes_on
}

stop_sending() {
    goes_on
    touch "$(home $client)/stop"
    eventually 300 "all messages" holds .isDone messages
    say "$(messages | jq .received) messages were sent, and all came back"
}

goes_on() {
    eventually 120 "the sender" messages
    eventually 300 "ten more messages" holds ".received > $(messages | jq .received) + 10" messages
}

deployer_is_powerless() {
    local own refusal name
    own=$(on coordinator nym-cli keys show deployer --address)
    refused() {
        if refusal=$(on coordinator nym-cli -c network.env --from deployer "${@:2}" 2>&1) || [[ ${refusal,,} != *"$1"* ]]; then
            fail "the deployer's '${*:2}' was not refused as expected: $refusal"
        fi
    }
    for name in MIXNET GROUP ECASH COCONUT_DKG VESTING; do
        refused admin cosmwasm execute "$(contract "$name")" "{\"offer_admin\":{\"admin\":\"$own\"}}"
    done
    refused unauthorized cosmwasm migrate "$(contract MIXNET)" --code-id 1 --init-message '{}'
    refused unauthorized cosmwasm upload --wasm-path /usr/share/nym/contracts/cw4_group.wasm
    refused "needs a vote" cosmwasm execute "$(contract MULTISIG)" '{"update_rules":{"delay_secs":0}}'
    refused "not a voting member" quorum propose price 1nym
}

# pass ARGUMENT…: s1 proposes, s2 and s3 vote. Prints the proposal's id. With --force last, the votes have it too.
pass() {
    local id force=()
    if [ "${*: -1}" = --force ]; then force=(--force); fi
    id=$(govern s1 quorum propose "$@" | jq -e .proposal_id)
    if on ps2 nym-cli -c "$(home coordinator)/network.env" --from s2 quorum vote "$id" yes "${force[@]}" >/dev/null 2>&1; then
        fail "the key of a signer's server has cast a governance vote"
    fi
    govern s2 quorum vote "$id" yes "${force[@]}" >/dev/null
    govern s3 quorum vote "$id" yes "${force[@]}" >/dev/null
    echo "$id"
}

propose_migration() {
    mkdir -p "$(home ps1)/next"
    # The same contract with an empty custom section, so that it has another checksum.
    { cat target/contracts/mixnet_contract.wasm && printf '\0\x02\x01x'; } >"$(home ps1)/next/mixnet_contract.wasm"
    pass migrate mixnet --contracts next --force >"$lab/migration"
    if nym user quorum execute "$(cat "$lab/migration")" >/dev/null 2>&1; then fail "the migration did not wait"; fi
    eventually 170 "the alert of the migration" fires s1 ProposalReachesStakes
}

migrate() {
    local checksum
    checksum=$(sha256sum <"$(home ps1)/next/mixnet_contract.wasm" | cut -c1-64)
    holds ".actions[0] | contains(\"$checksum\")" nym user quorum show "$(cat "$lab/migration")" >/dev/null
    [[ $(nym user network code --proposal "$(cat "$lab/migration")" 2>&1) = *"DIFFERS  mixnet"* ]] ||
        fail "other code passes for the proposed one"
    govern s1 network code --proposal "$(cat "$lab/migration")" --contracts next >/dev/null
    eventually 300 "the migration" nym user quorum execute "$(cat "$lab/migration")"
    nym user network check | grep -q "mixnet ${checksum:0:12}" || fail "the mixnet contract does not run the new code"
}

lose_and_return() {
    eventually 170 "the healthy network to have no alert" is_silent
    halt v4 && halt "$(liar)" && halt s4
    buy_ticketbook
    eventually 420 "the alert of the lost validator" fires s1 ValidatorsAbsent
    eventually 420 "the alert of the lost RPC node" fires s1 RpcNodesMissing
    eventually 420 "the alert of the lost signer" fires s1 SignersMissing
    goes_on
    boot v4 && boot "$(liar)" && boot s4
    eventually 420 "the alerts to end" is_silent
}

replace_signer() {
    local before
    before=$(ask COCONUT_DKG '{"get_key_generations":{}}' | jq .in_service.epoch_id)
    on s5 nym-cli keys add s5 >>"$lab/s5/typed.log" 2>&1
    nym user account send "$(account_of s5)" 10000nym >/dev/null
    cp "$(home coordinator)"/{plan.toml,*.join} "$(home s5)"
    mnemonic_of s5 | type_block s5 "signer: start"
    eventually 400 "doctor to tell a new signer how to become a member" \
        on s5 sh -c 'sudo -u nym-api nym-api doctor --folder /var/lib/nym-api 2>&1 | grep "quorum propose add-member"'
    nym user quorum execute "$(pass replace-member "$(account_of s4)" "$(account_of s5)" --governance-key "$(account_of s4 s4-governance)")" >/dev/null
    eventually 600 "the new key shares" holds ".in_service | .epoch_id > $before and .verified_keys == 4" \
        ask COCONUT_DKG '{"get_key_generations":{}}'
    holds '.departure | .until != null and (.awaits_resharing | not)' nym user status "$(account_of s4)" >/dev/null
    on s4 systemctl stop nym-api
}

# validators_vote TITLE [NAME=VALUE…]: one validator submits a proposal with that block, and three vote for it.
validators_vote() {
    local host preamble given=(rpc="https://$(honest_rpc).test:443" chain_id=example-1 NYXD_KEYRING_BACKEND=test NYXD_YES=true)
    for host in v1 v2 v3; do
        on "$(computer_of $host)" rm -rf .nyxd/keyring-test
        mnemonic_of $host | on "$(computer_of $host)" nyxd keys add operator --recover --keyring-backend test >/dev/null 2>&1
    done
    # shellcheck disable=SC2034 # type_block reads it
    preamble=$(block "validator: transactions")
    type_block "$(computer_of v1)" "$@" "${given[@]}"
    for host in v1 v2 v3; do
        type_block "$(computer_of $host)" "validator: vote" "${given[@]}" \
            ID="$(on v1 nyxd query gov proposals --output json | jq '.proposals | length')" &
    done
    for host in v1 v2 v3; do wait -n || fail "a validator could not vote"; done
}

# install_on [OPTION…] PACKAGE… HOST…
install_on() {
    local host arguments=()
    while [[ $1 = -* || $1 = *.deb ]]; do arguments+=("$1") && shift; done
    for host; do
        on "$host" apt-get install -y "${arguments[@]}" >"$lab/$host/apt.log" 2>&1 ||
            fail "$host cannot install ${arguments[*]}: $(cat "$lab/$host/apt.log")"
    done
}

# await_upgrade VERSION HEIGHT HOST…
await_upgrade() {
    local host
    eventually 600 "blocks after the upgrade" has_height $(($2 + 3))
    for host in "${@:3}"; do
        eventually 120 "the new version on $host" holds ".result.response.version == \"$1\"" \
            on "$host" curl -fsS http://127.0.0.1:26657/abci_info
    done
}

upgrade_chain() {
    local at version=99.0.0 followers=("${validators[@]}" "${rpcs[@]}" s1 s2 s5)
    install_on "$(deploy/debian/build --package nyxd "$(scripts/nyxd build --version $version)" "$shared/packages/next")" "${followers[@]}"
    at=$(($(height) + 120))
    validators_vote "validator: propose an upgrade" VERSION=$version HEIGHT=$at
    eventually 170 "the alert of the validators' vote" fires s1 ChainProposalOpen
    eventually 240 "the vote's end" holds ".plan.name == \"v$version\"" on v1 nyxd query upgrade plan --output json
    await_upgrade $version $at "${followers[@]}"
}

pool_adds_up() {
    local held
    held=$(balance_of "$(contract ECASH)")
    holds "(.total_deposited.amount | tonumber) - (.total_paid.amount | tonumber) == $held" ask ECASH '{"get_pool":{}}'
}

nothing_is_lost() {
    buy_ticketbook
    stop_sending
    eventually 300 "a payout to a gateway" holds '.tickets_paid > 0' ask ECASH '{"get_pool":{}}'
    [ "$(supply)" = "$(cat "$lab/supply")" ] || fail "the supply has changed: $(supply)"
    eventually 120 "the ecash contract to hold what was deposited and not paid" pool_adds_up
    on coordinator nym-cli network check genesis.json --wait 5m >&2
    on s1 sudo -u nym-api nym-api -c /etc/nym/network.env epoch --verify 2 >/dev/null || fail "an early epoch was not drawn or paid rightly"
}

drill() {
    need prometheus prometheus && need node nodejs && need tcpdump tcpdump
    stage "Prometheus" start_prometheus
    stage "a paying client" start_client
    has_anchor
    stage "the deployer has no rights" deployer_is_powerless
    stage "a migration is voted" propose_migration
    stage "the migration, after its delay" migrate
    stage "a validator, an RPC node and a signer are lost" lose_and_return
    stage "a signer is replaced" replace_signer
    stage "a signer is backed up and restored" restore_signer
    stage "a signer's package is removed and installed again" reinstall_signer
    stage "a node's upgrade fails" fail_node_upgrade
    stage "a bridge on port 443" bridge_on_443
    stage "a credential proxy beside a node" proxy_beside_node
    stage "the proxy is backed up and restored" restore_proxy
    stage "the proxy sells credit for NYM" sell_credit
    stage "the VPN pays with the proxy's tickets" spend_proxy_tickets
    stage "the VPN daemon, with an exit in user space" vpn_in_user_space
    stage "the VPN daemon, with an exit in the kernel" vpn_in_the_kernel
    stage "files for wallets" wallet_files
    stage "the chain is upgraded" upgrade_chain
    stage "nothing is lost" nothing_is_lost
    default_clients
    move_servers
    print_stages
}
