# The testnet's hosts and links. Sourced by scripts/testnet.
# shellcheck shell=bash
# shellcheck disable=SC2154 # stages.sh sets last_output
: "${lab:?}" "${repo:?}"

validators=(v1 v2 v3 v4) rpcs=(r1 r2 r3) signers=(s1 s2 s3 s4) nodes=(n1 n2 n3 n4 n5 n6 n7) owners=(o1 o2 o3 o4 o5 o6 o7)
# The other nodes mix.
# shellcheck disable=SC2034 # founding.sh reads them
gateways=(n4 n5 n6) exits=(n5 n6)
# In the drill, s5 replaces a signer, and servers move to spare. Computers run no services, and so no systemd.
servers=("${validators[@]}" "${rpcs[@]}" "${signers[@]}" s5 "${nodes[@]}" web desktop laptop spare) computers=(coordinator user "${owners[@]}")
# The operator of v1 keeps its account keys on pv1.
computers+=("${validators[@]/#/p}" "${signers[@]/#/p}")
hosts=(ca "${computers[@]}" "${servers[@]}")
# All hosts see this folder, which holds the packages and their operators' homes.
shared=$lab/shared
cgroup=$(findmnt --types cgroup2 --first-only --noheadings --output TARGET || true)/nym-testnet-$(sha256sum <<<"$lab" | cut -c1-8)

home() { echo "$shared/$1"; }

# Each host has a public /16, because clients avoid two hops in one, and gateways refuse private and documentation ranges.
# The switch routes between them, and has no link to this machine's networks.
address_of() {
    local index
    for index in "${!hosts[@]}"; do
        [ "${hosts[index]}" != "$1" ] || { echo "11.$((index + 10)).0.2" && return; }
    done
    fail "there is no host $1"
}
router_of() { address_of "$1" | sed 's/2$/1/'; }

# The switch's first process, if that still is the one that was started. All hosts run inside its namespaces, and end with it.
switch_pid() {
    local pid
    pid=$(cat "$lab/switch/pid" 2>/dev/null) && grep -qzxF "$lab/switch" "/proc/$pid/cmdline" 2>/dev/null && echo "$pid"
}

# on_switch COMMAND…: with this machine's files.
on_switch() {
    local pid
    pid=$(switch_pid) || fail "the testnet does not run: start it with 'scripts/testnet up'"
    nsenter --target "$pid" --net --mount --pid --cgroup env --chdir="$lab/switch" LOGS="$lab/switch" "$@"
}

start_switch() {
    [[ $cgroup = /*/* ]] || fail "systemd needs a mounted cgroup2 file system"
    mkdir -p "$lab/switch" "$cgroup"
    # shellcheck disable=SC2016 # the inner shell expands it
    setsid --fork sh -c 'echo $$ >"$0/cgroup.procs" && exec "$@"' "$cgroup" unshare --net --mount --pid --cgroup --fork bash -ec '
        read -r pid _ </proc/self/stat
        mount -t tmpfs tmpfs /run
        mount -t proc proc /proc
        mount -t tmpfs tmpfs /sys/fs/cgroup
        mount -t cgroup2 none /sys/fs/cgroup
        sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.{all,default}.send_redirects=0
        ip link add bridge address 02:00:00:00:00:01 up type bridge
        echo "$pid" >"$0/pid"
        while true; do sleep 3600 || true; done' "$lab/switch" </dev/null >"$lab/switch/boot.log" 2>&1
    eventually 20 "the switch to start ($lab/switch/boot.log)" switch_pid
}

# on HOST [NAME=VALUE…] COMMAND…: as root, in its operator's home.
on() {
    [ -s "$lab/$1/pid" ] || fail "the host $1 does not run"
    on_switch nsenter --target "$(cat "$lab/$1/pid")" --all --root env --chdir="$(home "$1")" -i HOME="$(home "$1")" LANG=C.UTF-8 \
        PATH=/usr/sbin:/usr/bin NAME="$1" HOST="$1.test" NYM_KEY_PASSPHRASE="passphrase of $1" SYSTEMD_PAGER= NYM_BUY_NOW=1 "${@:2}"
}

# create HOST LAYERS: its disk, as an overlay on these folders, and its link.
create() {
    local folder=$lab/$1
    mkdir -p "$folder"/{disk/etc,work,root} "$(home "$1")"
    echo "$1" >"$folder/disk/etc/hostname"
    tr -d - </proc/sys/kernel/random/uuid >"$folder/disk/etc/machine-id"
    on_switch mount -t overlay -o "lowerdir=$2,upperdir=$folder/disk,workdir=$folder/work" overlay "$folder/root"
    on_switch ip netns add "$1"
    on_switch ip -n "$1" link set lo up
    [ "$1" != image ] || return 0
    on_switch ip link add "$1" master bridge up type veth peer name eth0 netns "$1"
    on_switch ip -n "$1" address add "$(address_of "$1")/16" dev eth0
    on_switch ip -n "$1" link set eth0 up
    on_switch ip address add "$(router_of "$1")/16" dev bridge
    on_switch ip -n "$1" route add default via "$(router_of "$1")"
}

# Without bpf, systemd would silently ignore the units' device policies.
boot() {
    local folder=$lab/$1 first=(--boot) init=systemd
    [[ " ${computers[*]} " != *" $1 "* ]] || { first=(sleep infinity) init=sleep; }
    rm -f "$folder"/{pid,nspawn}
    # shellcheck disable=SC2016 # the inner shell expands it
    on_switch setsid --fork sh -ec 'mkdir -p "/sys/fs/cgroup/$0"; echo $$ | tee "$1" >"/sys/fs/cgroup/$0/cgroup.procs"; shift; exec "$@"' \
        "$1" "$folder/nspawn" env SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 SYSTEMD_NSPAWN_API_VFS_WRITABLE=network \
        systemd-nspawn --directory "$folder/root" --machine "$1" \
        --register=no --keep-unit --system-call-filter=bpf --capability=CAP_BPF,CAP_NET_ADMIN --network-namespace-path "/run/netns/$1" \
        --resolv-conf=off --link-journal=no --console=passive --bind "$shared" "${first[@]}" </dev/null >"$folder/boot.log" 2>&1
    eventually 60 "the host $1 to start ($folder/boot.log)" on_switch pgrep --pidfile "$folder/nspawn" --exact systemd-nspawn
    eventually 60 "the first process of $1 ($folder/boot.log)" on_switch pgrep --parent "$(cat "$folder/nspawn")" --exact $init
    echo "$last_output" >"$folder/pid"
    [ $init = sleep ] || eventually 120 "the host $1 to boot" on "$1" systemctl is-active --quiet multi-user.target
}

# halt HOST [SIGNAL]: by default a power cut.
halt() {
    on_switch kill -s "${2:-KILL}" "$(cat "$lab/$1/pid")"
    eventually 60 "the host $1 to end" on_switch test ! -e "/proc/$(cat "$lab/$1/nspawn")"
    rm "$lab/$1/pid"
    on_switch find "/sys/fs/cgroup/$1" -depth -type d -delete
}

# A filter in user space between two tap devices, because not every kernel has netem.
set_link() {
    local host=$1 delay=0 loss=0 mtu=1500
    address_of "$host" >/dev/null
    shift
    while [ $# -gt 0 ]; do
        [[ ${2:-} =~ ^[0-9]+(\.[0-9]+)?$ ]] || fail "$1 needs a number"
        case $1 in
            --delay) delay=$2 ;;
            --loss) loss=$2 ;;
            --mtu) mtu=$2 ;;
            *) fail "unknown option $1: link takes --delay, --loss and --mtu" ;;
        esac
        shift 2
    done
    [ "$delay$loss" = 00 ] || { need vde_switch vde-switch && need wirefilter vde-wirefilter; }
    on "$host" ip link set eth0 mtu "$mtu"
    on_switch bash "$repo/tests/testnet/filter" "$host" "$delay" "$loss" "$mtu"
}

# start_capture HOST [FILTER [OPTION…]]: by default, all that it sends.
start_capture() {
    # shellcheck disable=SC2016 # the inner shell expands it
    on_switch setsid --fork sh -c 'echo $$ >"$0" && exec tcpdump -Z root -nlqt --immediate-mode "$@"' \
        "$lab/$1/capture.pid" -i "$1" "${@:3}" "${2:-ip and src host $(address_of "$1")}" </dev/null >"$lab/$1/capture" 2>&1
    eventually 30 "the capture" grep -q listening "$lab/$1/capture"
}

stop_capture() {
    on_switch kill "$(cat "$lab/$1/capture.pid")"
    eventually 30 "the capture's end" grep -q 'dropped by kernel' "$lab/$1/capture"
}

stop_hosts() {
    local pid
    if pid=$(switch_pid); then
        kill -KILL "$pid"
        eventually 120 "the hosts to end" test ! -e "/proc/$pid"
    fi
    [ ! -d "$cgroup" ] || eventually 20 "their control groups to be free" find "$cgroup" -depth -type d -delete
}

down() {
    [ -e "$shared/packages" ] || return 0
    stop_hosts
    rm -rf --one-file-system "$lab"
}
