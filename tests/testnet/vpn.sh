# nym-vpnd on a laptop with systemd-networkd and systemd-resolved, through both paths of its exit. Sourced by scripts/testnet.
# shellcheck shell=bash
# shellcheck disable=SC2154 # hosts.sh sets the variables

# Further addresses of the host `web`.
far=(192.31.196.2 2620:4f:8000:2::2) private=(10.1.9.2 fd00:9::2)
exit_ipv6=2620:4f:8000:1::6

traffic() { on_switch ip netns exec laptop timeout 200 "$(command -v node)" "$repo/tests/vpn/client.mjs" "$@"; }
connects() { on "$1" timeout 5 bash -c ": </dev/tcp/$2/7000"; }
# vpn_hop HOST entry|exit: the gateway that its VPN uses.
vpn_hop() { gateway_with "$(on "$1" nym-vpnc status --json | jq -er ".$2.identity")"; }
# The exit that the laptop has drawn.
exit_host() { cat "$lab/laptop/exit"; }
on_exit() { on "$(exit_host)" "$@"; }
exit_doctor() { on_exit sudo -u nym-node nym-node -c /etc/nym/network.env doctor --folder /var/lib/nym-node | grep forwarding || true; }
exit_says() { exit_doctor | grep "$1"; }

# It is also the exit's router for IPv6, and all hosts' name server, with a signed root zone.
start_web() {
    local address host
    for address in "${far[@]}" "${private[0]}/24" "${private[1]}/64" 2620:4f:8000:1::2/64; do
        on web ip address replace "$address" dev eth0 nodad 2>/dev/null
    done
    on_switch ip route replace "${far[0]}" via "$(address_of web)"
    # Its UDP sockets then answer from those addresses.
    for host in "${exits[@]}"; do on web ip route replace "$(address_of "$host")" via "$(router_of web)" src "${far[0]}"; done
    on web ip route replace $exit_ipv6 dev eth0 src "${far[1]}"
    printf '%s\n' '. 60 SOA web. root. 1 60 60 60 60' '. 60 NS web.' "web. 60 A ${far[0]}" "web.example.com. 60 A ${far[0]}" |
        on web tee /var/lib/knot/root.zone >/dev/null
    printf '%s\n' server: "  listen: $(address_of web)" zone: '  - domain: .' '    file: root.zone' '    dnssec-signing: on' |
        on web tee /etc/knot/knot.conf >/dev/null
    on web systemctl restart knot
    background web server "$(command -v node)" "$repo/tests/vpn/server.mjs"
}

# It gets IPv6, a private network, a firewall, and a policy for all ports.
prepare_exit() {
    local address
    for address in 10.1.9.6/24 fd00:9::6/64 "$exit_ipv6/64"; do on_exit ip address replace "$address" dev eth0; done
    on_exit ip route replace default via 2620:4f:8000:1::2
    echo 'ExitPolicy accept *:*' | on_exit tee /etc/nym/policy.txt >/dev/null
    on_exit sed -i 's|^exit_policy_file = .*|exit_policy_file = "/etc/nym/policy.txt"|' /var/lib/nym-node/config/config.toml
    background "$(exit_host)" server "$(command -v node)" "$repo/tests/vpn/server.mjs"
    for address in "${far[@]}" "${private[@]}" "$exit_ipv6"; do
        eventually 30 "the server at $address" connects "$(exit_host)" "$address"
    done
    # As on many servers, it drops forwarded packets.
    on_exit sh -ec 'ufw default allow incoming; ufw --force enable; systemctl restart nym-node' >/dev/null
}

# connect_laptop PACKAGES NETWORK_FILE: it draws both hops, and then keeps to that exit.
connect_laptop() {
    on laptop ip -4 address flush dev eth0
    printf '%s\n' '[Match]' Name=eth0 '[Network]' "Address=$(address_of laptop)/16" "Gateway=$(router_of laptop)" "DNS=$(address_of web)" \
        Domains=provider.example | on laptop tee /etc/systemd/network/eth0.network >/dev/null
    on laptop sh -ec 'ln -sf /run/systemd/resolve/stub-resolv.conf /etc/resolv.conf; systemctl restart systemd-networkd systemd-resolved'
    install_on "$1"/nym-vpnd_*.deb laptop
    eventually 30 "the laptop's network" connects laptop "${far[0]}"
    on laptop nym-vpnc network set "$2"
    mnemonic_of user | on laptop nym-vpnc account set
    on laptop nym-vpnc account obtain-ticketbooks --type wireguard
    on laptop nym-vpnc connect --wait
    vpn_hop laptop exit >"$lab/laptop/exit"
    on laptop nym-vpnc disconnect
    prepare_exit
    on laptop nym-vpnc gateway set --exit-id "$(identity_of "$(exit_host)")"
    on laptop nym-vpnc connect --wait
} >/dev/null

# resolves_promptly: a name that exists, and two that do not. A query to the blocked router would take ten seconds to fail.
resolves_promptly() {
    local name status
    eventually 30 "a name to resolve" on laptop resolvectl query --cache=no web.example.com
    for name in missing.example.com printer.provider.example; do
        on laptop timeout 8 getent hosts $name && status=0 || status=$?
        [ $status = 2 ] || fail "the lookup of $name ends with status $status"
    done
}

names_resolve() {
    resolves_promptly
    ! on laptop grep provider /etc/resolv.conf || fail "programs would send the search domain to the exit"
    on web keymgr . ds | sed 's/DS/IN DS/' | on laptop install -D -m 644 /dev/stdin /etc/dnssec-trust-anchors.d/root.positive
    on laptop sh -ec 'echo DNSSEC=yes >>/etc/systemd/resolved.conf; systemctl restart systemd-resolved'
    resolves_promptly
    on laptop resolvectl query web.example.com | grep 'authenticated: yes' >/dev/null || fail "DNSSEC is not validated"
    on laptop sh -ec 'nym-vpnc disconnect; ln -sf /run/systemd/resolve/resolv.conf /etc/resolv.conf; nym-vpnc connect --wait' >/dev/null
    resolves_promptly
    on laptop nym-vpnc disconnect >/dev/null
    eventually 10 "the search domain to return" on laptop grep -x 'search provider.example' /etc/resolv.conf
    ! on laptop grep 10.213.77.1 /etc/resolv.conf || fail "the daemon's resolver stays in resolv.conf"
    on laptop sh -ec 'ln -sf /run/systemd/resolve/stub-resolv.conf /etc/resolv.conf; nym-vpnc connect --wait' >/dev/null
}

# has_contacted_only HOST GATEWAY
has_contacted_only() {
    local contacted
    stop_capture "$1"
    contacted=$(awk '$1 == "IP" { print $4 }' "$lab/$1/capture" | tr -d : | cut -d. -f1-4 | sort -u | paste -sd' ')
    [ "$contacted" = "$(address_of "$2")" ] || fail "$1 has contacted $contacted, and its gateway is $(address_of "$2")"
}

nothing_leaks() {
    start_capture "$(exit_host)" "port 67 or (ip and host $(address_of laptop) and not broadcast)"
    start_capture web "src host $(address_of laptop) and dst host ${far[0]} and port 67"
    # Nobody answers its broadcasts, so it takes this lease, which is due for renewal.
    echo "lease { interface \"eth0\"; fixed-address $(address_of laptop); option dhcp-server-identifier ${far[0]};
        renew epoch 1; rebind never; expire never; }" >"$(home laptop)/lease"
    echo "reboot 1; timeout 1; initial-interval 1;" >"$(home laptop)/dhclient.conf"
    on laptop systemd-run --quiet --same-dir --unit renewal dhclient -d --no-pid -sf /bin/true -cf dhclient.conf -lf lease eth0
    eventually 60 "the renewal" grep -q ^IP "$lab/web/capture"
    on laptop systemctl stop renewal
    stop_capture web && stop_capture "$(exit_host)"
    ! grep ^IP "$lab/$(exit_host)/capture" | grep -v 255.255.255.255 || fail "the exit has seen the laptop's address or its renewal"

    printf '%s\n' 6.9 "$(uname -r)" | sort -CV || { say "this kernel cannot lock the firewall" && return; }
    start_capture laptop
    ! on laptop sh -c "nft flush ruleset; systemctl restart nftables; curl -s -m 2 --interface eth0 ${far[0]}:7000;
        dig +tries=1 @$(address_of web) example.com" >/dev/null || fail "DNS passes beside the tunnel"
    connects laptop "${far[0]}"
    has_contacted_only laptop "$(vpn_hop laptop entry)"
}

# daily_use CONNECTIONS
daily_use() {
    local address
    eventually 120 "the tunnel" connects laptop "${far[1]}"
    for address in "${private[@]}" "$(address_of "$(exit_host)")" $exit_ipv6 10.1.0.7 fc01::7 198.19.0.{1,7} fd6e:796d:19::{1,7}; do
        [[ $(connects laptop "$address" 2>&1) = *refused* ]] || fail "the exit does not refuse $address"
    done
    [ "$(traffic "${far[0]}" hold "$1")" = "$1" ] || fail "$1 connections are not open at once"
    rm -f "$(home laptop)"/session.*
    background laptop session "$(command -v node)" "$repo/tests/vpn/client.mjs" "${far[0]}" session session
    eventually 30 "the session" test -e "$(home laptop)/session.open"
    on_switch ip link set laptop down
    sleep 120
    on_switch ip link set laptop up
    eventually 60 "the tunnel after the outage" connects laptop "${far[0]}"
    on laptop systemctl restart nym-vpnd
    eventually 60 "the tunnel after the restart" connects laptop "${far[0]}"
    on laptop sh -ec 'systemctl kill --signal STOP nym-vpnd; ip rule add priority 500 table 7; networkctl reconfigure eth0'
    eventually 30 "systemd-networkd to remove a foreign rule" on laptop sh -c '! ip rule | grep ^500:'
    [ "$(on laptop ip rule | grep -c '^33[34]:')" = 2 ] || fail "systemd-networkd has removed the daemon's routing rules"
    on laptop systemctl kill --signal CONT nym-vpnd
    touch "$(home laptop)/session.stop"
    eventually 200 "the session's last key ($lab/laptop/session.log)" grep -q alive "$lab/laptop/session.log"
}

vpn_in_user_space() {
    connect_laptop "$shared/daemon" "$(home user)/network.env"
    exit_says "VPN forwards in user space" >&2
    names_resolve
    nothing_leaks
    # These connections get a twelfth of the node's open files, which this machine may limit further than the unit does.
    daily_use $(($(ulimit -Hn) < 65536 ? 250 * ($(ulimit -Hn) / 3000) : 5000))
}

vpn_in_the_kernel() {
    local address
    # As udev would. A container's device has the mode of this machine's.
    on_exit sh -ec 'rm /dev/net/tun; mknod -m 666 /dev/net/tun c 10 200'
    type_block "$(exit_host)" "node server: forward through the kernel"
    eventually 120 "the exit to use its device" exit_says "^ok.*VPN forwards through the kernel"
    daily_use 5000
    for address in "${far[@]}"; do
        [ -n "$(traffic "$address" udp 4000 | uniq --repeated)" ] || fail "two servers do not see one UDP socket at the same port"
    done
    on_exit sh -ec 'ufw reload; systemctl start nftables; systemctl reload nftables' >/dev/null
    eventually 60 "the exit after a flush of its firewall" connects laptop "${far[0]}"
    on_exit sysctl -qw net.ipv4.ip_forward=0
    exit_says "IP forwarding is off" >&2
    on_exit sh -ec 'sed -i s/:51822/:20000/ /var/lib/nym-node/config/config.toml; systemctl restart nym-node'
    exit_says "NAT also assigns .* 20000" >&2
    [ "$(on_exit cat /sys/class/net/nymexit{0,1}/carrier | paste -sd' ')" = "0 0" ] || fail "the node uses a NAT that assigns its own port"
    on_exit sh -ec 'sed -i s/:20000/:51822/ /var/lib/nym-node/config/config.toml; systemctl restart nym-node'
    on_exit systemctl disable --quiet --now nym-node-forwarding
    eventually 120 "the exit to return to user space" connects laptop "${far[0]}"
    halt laptop
}
