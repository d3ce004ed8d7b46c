# A new user runs each native client with its defaults, and contacts.mjs checks a capture of the host's link. Sourced by scripts/testnet.
# shellcheck shell=bash
# shellcheck disable=SC2154 # hosts.sh and stages.sh set the variables

# What contacts.mjs reads.
record=$lab/desktop/record

identity_of() { on "$1" curl -fsS http://127.0.0.1:8080/api/v1/host-information | jq -r .data.keys.ed25519_identity; }

# gateway_with IDENTITY: prints its host.
gateway_with() {
    local host
    for host in "${gateways[@]}"; do
        [ "$(identity_of "$host")" != "$1" ] || { echo "$host" && return; }
    done
    fail "no gateway has the identity $1"
}

# note KIND VALUE…: adds a line to the record.
note() { (IFS=$'\t' && echo "$EPOCHREALTIME$IFS$*") >>"$record/notes"; }
# step NAME: the following packets belong to it.
step() { say "$1" && note step "$1"; }
# note_address ADDRESS: of a client, whose identity is its first part.
note_address() { note identity "${1%%.*}"; }
# note_stored ADDRESS: of a client with stored keys, which may use the gateway of that address in this step.
note_stored() { note_address "$1" && note own "$(address_of "$(gateway_with "${1#*@}")")"; }
note_device() { note identity "$(on desktop nym-vpnc -o json device get | jq -er .identity)"; }

wallet() { on desktop nym-cli -c network.env --from desktop "$@"; }

# start_program NAME ARGUMENT…: nym-client, which prints to NAME.out.
start_program() {
    # shellcheck disable=SC2016 # the inner shell expands it
    on desktop setsid --fork sh -c 'echo $$ >"$0.pid" && exec nym-client -o json "$@"' "$@" \
        </dev/null >"$record/$1.out" 2>"$record/$1.log"
}

# stop_program NAME
stop_program() {
    local pid
    pid=$(cat "$(home desktop)/$1.pid")
    on desktop kill "$pid"
    eventually 60 "the end of $1" on desktop test ! -e "/proc/$pid"
}

# printed_address NAME: waits until that client is up, and leaves its address in last_output.
printed_address() { eventually 180 "the address of $1 ($record/$1.log)" jq -ers '.[0].address' "$record/$1.out"; }

# visit CURL-OPTION…: the web server's log shows the exit.
visit() {
    local mark=visit-$EPOCHREALTIME exit
    eventually 180 "the web page" on desktop curl -fsS --max-time 30 -o /dev/null "$@" "http://web.example.com/?$mark"
    eventually 10 "the web server's log" on web grep -F "$mark" /var/log/nginx/access.log
    while read -r exit _; do note exit "$exit"; done <<<"$last_output"
}

# A user who has only a wallet and the network file.
start_recording() {
    local host
    # An earlier run may have failed.
    for host in "${gateways[@]}"; do on_switch ip link set "$host" up; done
    on desktop sh -c 'dpkg --purge nym-vpnd; rm -rf /var/lib/nym-vpnd' >/dev/null 2>&1
    halt desktop && boot desktop
    mkdir -p "$record"
    find "$record" "$(home desktop)" -mindepth 1 -delete
    on desktop nym-cli keys add desktop >"$lab/desktop/typed.log" 2>&1
    nym user account send "$(account_of desktop)" 2000nym >/dev/null
    from_genesis desktop "newcomer: env"
    note resolver "$(address_of web)"
    for host in "${gateways[@]}"; do note gateway "$(address_of "$host")" "$host"; done
    start_capture desktop "not arp and ether src $(on desktop cat /sys/class/net/eth0/address)" -U -B 65536 -w "$record/packets"
}

contacts() { node tests/testnet/contacts.mjs "$record" "$@"; }

check_recording() {
    stop_capture desktop
    grep -q '^0 packets dropped by kernel' "$lab/desktop/capture" || fail "the capture is incomplete: $(cat "$lab/desktop/capture")"
    contacts >&2
}

# without_first_entry COMMAND…
without_first_entry() {
    local host
    host=$(contacts first-entry)
    on_switch ip link set "$host" down
    note outage "$(address_of "$host")"
    "$@"
    on_switch ip link set "$host" up
}

buy_tickets() {
    on desktop rm -f client.pem book.bin
    note identity "$(on desktop nym-cli -o json mixnet operators identity-key generate --private-key client.pem | jq -er .identity_key)"
    # With the random wait, which the other purchases skip.
    on desktop NYM_BUY_NOW=0 nym-cli -c network.env --from desktop ecash issue-ticket-book --client-key client.pem --output-file book.bin
}

browse() {
    start_program socks -c network.env socks5 run --credentials-store store.db
    printed_address socks && note_address "$last_output"
    visit --socks5-hostname 127.0.0.1:1080
    stop_program socks
}

stored_epoch() { jq -e '.known.registry.epoch.interval.total_elapsed_epochs' "$(find "$(home desktop)/.nym" -path '*/me/*' -name topology.json)"; }
has_passed() { [ "$(stored_epoch)" -gt "$1" ]; }

browse_with_stored_keys() {
    local epoch
    step "socks5 with --id"
    on desktop nym-client -c network.env socks5 init --id me --enabled-credentials-mode
    wallet ecash issue-ticket-book --client-config "$(find "$(home desktop)/.nym" -path '*/me/*' -name config.toml)"
    start_program me socks5 run --id me
    printed_address me && note_stored "$last_output"
    visit --socks5-hostname 127.0.0.1:1080
    epoch=$(stored_epoch)
    eventually 180 "the client to follow an epoch change" has_passed "$epoch"
    stop_program me
}

send_messages() {
    # shellcheck disable=SC2034 # stop_sending reads it
    local client=desktop
    step websocket
    start_program websocket -c network.env websocket run --credentials-store store.db
    printed_address websocket && note_address "$last_output"
    background desktop sender "$(command -v node)" --experimental-websocket "$repo/tests/testnet/sender.mjs"
    stop_sending
    stop_program websocket
}

# The service is the host's own nginx.
host_service() {
    local address name=site$EPOCHSECONDS
    step "proxy-server, name and proxy-client"
    start_program site -c network.env proxy-server --id site --upstream 127.0.0.1:80 --credentials-store store.db
    printed_address site && address=$last_output
    note_stored "$address"
    wallet name register "$name" --nym-address "$address" --deposit 100nym --private-key .nym/proxy-servers/site/private_identity.pem
    start_program visitor -c network.env proxy-client --server-address "$name" --credentials-store store.db
    eventually 180 "the service ($record/visitor.log)" on desktop curl -fsS --max-time 60 -o /dev/null http://127.0.0.1:8080/
    stop_program visitor
    stop_program site
}

# tunnel STEP [CURL-OPTION…]
tunnel() {
    step "$1"
    on desktop nym-vpnc connect --wait
    visit "${@:2}"
    on desktop nym-vpnc disconnect
}

buy_for_vpn() {
    step "$1"
    mnemonic_of desktop | on desktop nym-vpnc account set
    on desktop nym-vpnc account obtain-ticketbooks
    note_device
}

clients_after_outage() {
    step "socks5 without the first entry"
    browse
    step "ecash without the first entry"
    buy_tickets
    tunnel "nym-vpnc without the first entry" --proxy socks5h://127.0.0.1:1080
}

user_programs() {
    start_recording
    step ecash
    buy_tickets
    step "an import, and socks5"
    on desktop nym-cli -c network.env ecash import-ticket-book --credential-path book.bin --credentials-store store.db
    browse
    browse_with_stored_keys
    send_messages
    host_service
    on desktop nym-vpnc network set network.env
    buy_for_vpn "nym-vpnc buys"
    tunnel nym-vpnc --proxy socks5h://127.0.0.1:1080
    without_first_entry clients_after_outage
    check_recording
} >&2

daemon_of_machine() {
    start_recording
    install_on "$shared"/daemon/nym-vpnd_*.deb desktop
    on desktop nym-vpnc network set network.env
    buy_for_vpn "nym-vpnd buys"
    tunnel nym-vpnd
    on desktop systemctl restart nym-vpnd
    tunnel "nym-vpnd after a restart"
    without_first_entry tunnel "nym-vpnd without the first entry"
    check_recording
} >&2

default_clients() {
    need tcpdump tcpdump
    stage "nym-cli, nym-client and nym-vpnc with their defaults" user_programs
    stage "nym-vpnd with its defaults" daemon_of_machine
}
