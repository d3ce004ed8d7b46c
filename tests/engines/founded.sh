# Founds a chain of nyxd validators on loopback, with blocks of a second. Sourced after scripts/stages.sh.
# shellcheck shell=bash
: "${repo:?}" "${built:?}"

folder=$(mktemp -d)
first_port=${NYXD_RPC_PORT:-27957}
rpc=http://127.0.0.1:$first_port
words=$(printf 'abandon %.0s' {1..23})art
pids=()
trap 'rm -rf "$folder"' EXIT

port() { echo $((first_port + 10 * $1 + $2)); }
nyxd() { HOME=$folder "$binary" "$@"; }
nym() { HOME=$folder MNEMONIC=$words "$built/nym-cli" --account-index "$@"; }
query() { nyxd query "$@" --node "$rpc" --output json; }
setting() { nyxd config set "${@:2}" --skip-validate --home "v$1"; }

stop() {
    [ ${#pids[@]} = 0 ] || { kill "${pids[@]}" && wait "${pids[@]}"; } || true
    pids=()
}

# Sends as the validator $me, and waits for the block.
tx() {
    local hash
    hash=$(nyxd tx "$@" --from "v${me:-0}" --keyring-backend test --home keys --chain-id votes-1 --node "$rpc" --gas 1000000 \
        --gas-prices 0.025unym --yes --output json | jq -r 'if .code == 0 then .txhash else error(.raw_log) end')
    eventually 180 "a transaction" query tx "$hash"
    query tx "$hash" | jq 'if .code == 0 then empty else error(.raw_log) end'
}

# found NAME [four]: accounts 0 to 2 are validators, 3 is a signer with the governance key 10, 4 to 8 own nodes, and 9 deploys.
# With `four`, 3 validates too. $voting_rules is a jq filter for the validators' rules in the genesis.
found() {
    local at key validators=(0 1 2 ${2:+3}) fourth=()
    [ -z "${2:-}" ] || fourth=(--validator "127.0.0.1:$(port 3 1)" --home v3)
    trap stop EXIT
    mkdir "$folder/$1${2:-}"
    cd "$folder/$1${2:-}" || exit
    nym 9 network plan --name votes --validators ${#validators[@]} --signers 1 --nodes 5 --contracts "$repo/target/contracts" |
        sed -e "s/^block_time = .*/block_time = \"1s\"/; s/^epoch = .*/epoch = \"20s\"/" \
            -e 's/^delay = .*/delay = "40s"/; s/^voting_period = "4days"/voting_period = "41s"/' >plan.toml
    join() { nym "$1" network join plan.toml --name "o$1" "${@:2}" >"$1.join" 2>/dev/null; }
    for at in 0 1 2; do join "$at" --validator "127.0.0.1:$(port "$at" 1)" --home "v$at" --rpc "http://127.0.0.1:$(port "$at" 0)/"; done
    key=$(nyxd keys add governance --recover --index 10 --keyring-backend test --home keys --output json <<<"$words" | jq -r .address)
    join 3 --signer http://127.0.0.1:1/ --governance-key "$key" "${fourth[@]}"
    for at in {4..8}; do join "$at" --node; done
    for at in "${validators[@]}"; do
        nym 9 network genesis plan.toml ./*.join --contracts "$repo/target/contracts" --home "v$at" >/dev/null 2>&1
        [ -z "${voting_rules:-}" ] || jq -c ".app_state.gov.params |= ($voting_rules)" genesis.json >"v$at/config/genesis.json"
        nyxd keys add "v$at" --recover --index "$at" --keyring-backend test --home keys <<<"$words" >/dev/null
        sed -i -e "s/26657/$(port "$at" 0)/; s/0.0.0.0:26656/127.0.0.1:$(port "$at" 1)/; s/26660/$(port "$at" 3)/" \
            -e 's/^addr_book_strict.*/addr_book_strict = false\nallow_duplicate_ip = true/' "v$at/config/config.toml"
        setting "$at" app grpc.address "127.0.0.1:$(port "$at" 2)"
        HOME=$folder "$binary" start --home "v$at" --log_no_color >"v$at.log" 2>&1 </dev/null &
        pids+=($!)
    done
    eventually 180 "the chain to start" query gov params
    nym 9 network deploy >/dev/null
}

need jq jq
stage "programs" build_programs
stage "contracts" scripts/contracts
binary=$(scripts/nyxd build)
