# Command lines whose results are compared with the last release's, on a localnet. Each `case_` function prints only what is
# the same in every run. The recording quotes their names: add functions, and change none.
# shellcheck shell=bash

cli() { nym-cli -c ../env "$@"; }
status() { "$@" >output 2>&1 && echo "exit 0" || echo "exit $?"; }
# As a script that somebody has started in a terminal, and who declines every question.
in_terminal() { script -qec "$1; exit \$?" /dev/null <<<n; }
new_node=(--local --public-ips 127.0.0.1 --mode mixnode --mixnet-bind-address 127.0.0.1:0 --http-bind-address 127.0.0.1:0)

case_amounts_of_a_table() {
    local amount address
    for amount in 12.500,nym 25.000,nym 12.345,nym 0.250,nym 7,unym; do
        address=$(cli -o json account create | jq -r .address)
        echo "$address,$amount" >pay.csv
        status cli account send-multiple --yes --input pay.csv
        cli -o json account balance "$address" --denom unym | jq -r '.balances[0].amount'
    done
}

case_amounts_as_arguments() {
    local amount address
    for amount in 25.000nym 1.5nym 7 7unym; do
        address=$(cli -o json account create | jq -r .address)
        status cli account send "$address" $amount
        cli -o json account balance "$address" --denom unym | jq -r '.balances[0].amount'
    done
}

case_delegate_multi_in_a_script() {
    echo 2,125.500 >stake.csv
    status cli mixnet delegators delegate-multi --input stake.csv
    echo 3,133 >stake.csv
    status in_terminal "nym-cli -c ../env mixnet delegators delegate-multi --input stake.csv"
    cli -o json mixnet delegators list | jq -c '[.. | .amount? | strings | select(. == "125500000" or . == "133000000")] | unique'
}

case_generate_ticket_in_a_script() {
    cli mixnet operators identity-key generate --private-key key >/dev/null
    cli ecash issue-ticket-book --client-key key --output-file book --include-expiration-date-signatures \
        --include-coin-index-signatures --include-master-verification-key >/dev/null
    cli ecash import-ticket-book --full --credential-path book --credentials-store store >/dev/null
    status in_terminal "nym-cli -c ../env ecash generate-ticket --credential-storage store --provider $GATEWAY --ticket-index 5"
    status in_terminal "nym-cli -c ../env ecash generate-ticket --credential-storage store --provider $GATEWAY --full"
}

case_a_node_from_a_prepared_configuration() {
    local flags
    nym-node -c ../env run --init-only --folder template "${new_node[@]}" >/dev/null
    for flags in --init-only "--init-only -w" --until-stdin-ends; do
        rm -rf node
        install -D -m 600 template/config/config.toml node/config/config.toml
        # shellcheck disable=SC2086 # one or two flags
        status nym-node -c ../env run --folder node $flags
        ls node/data/ed25519_identity 2>/dev/null || true
    done
}

# The node is given the endpoint of its network file, and the file then changes to one that does not exist.
case_the_endpoint_that_a_node_was_given() {
    local given flags
    given=$(sed -n 's/^NYXD=//p' ../env)
    sed 's|^NYXD=.*|NYXD=http://127.0.0.1:1/|' ../env >moved.env
    for flags in "" "--nyxd-urls $given"; do
        rm -rf node
        nym-node -c ../env run --init-only --folder node "${new_node[@]}" --nyxd-urls "$given" >/dev/null
        # shellcheck disable=SC2086 # a flag with its value
        nym-node -c moved.env run --folder node $flags >log 2>&1 &
        until grep -qE '^node .* at http://|127.0.0.1:1/' log || ! kill -0 $!; do sleep 0.1; done
        grep -q 127.0.0.1:1/ log && echo "the file's" || echo "the given one"
        kill $! || true
        wait $! || true
    done
}
