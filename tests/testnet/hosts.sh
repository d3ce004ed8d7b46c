# The testnet's hosts and links. Sourced by scripts/testnet.
# shellcheck shell=bash
: "${lab:?}" "${repo:?}"

validators=(v1 v2 v3 v4) rpcs=(r1 r2 r3) signers=(s1 s2 s3 s4) nodes=(n1 n2 n3 n4 n5 n6) owners=(o1 o2 o3 o4 o5 o6)
# s5 replaces a signer in the drill.
hosts=(coordinator user "${validators[@]}" "${rpcs[@]}" "${signers[@]}" s5 "${nodes[@]}" "${owners[@]}")

# Programs take this documentation range for public addresses, so none needs --local.
address_of() {
    local index
    for index in "${!hosts[@]}"; do
        [ "${hosts[index]}" != "$1" ] || { echo "203.0.113.$((index + 10))" && return; }
    done
    fail "there is no host $1"
}

# Its first process, if that still is the one that was started.
pid_of() {
    local pid
    pid=$(cat "$lab/$1/pid" 2>/dev/null) && grep -qzxF "$lab/$1" "/proc/$pid/cmdline" 2>/dev/null && echo "$pid"
}

# on HOST [NAME=VALUE…] COMMAND…
on() {
    local pid
    pid=$(pid_of "$1") || fail "the host $1 does not run: start it with 'scripts/testnet up'"
    nsenter --target "$pid" --net --mount --uts --pid env --chdir="$lab/$1/home" -i HOME="$lab/$1/home" LANG=C.UTF-8 \
        PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin NAME="$1" HOST="$1.test" NYM_KEY_PASSPHRASE="passphrase of $1" \
        LOGS="$lab/$1" "${@:2}"
}

# boot HOST: namespaces in which the system's folders are overlays, above those of the host `image`. Killing the first process
# ends all others.
boot() {
    local folder=$lab/$1
    mkdir -p "$folder"/{home,changes/{etc,usr,opt,var},scratch/{etc,usr,opt,var}}
    # shellcheck disable=SC2016 # the inner shell expands it
    setsid --fork unshare --net --mount --uts --pid --fork bash -ec '
        read -r pid _ </proc/self/stat
        for part in etc usr opt var; do
            lower=/$part
            [ "$1" = image ] || lower=${0%/*}/image/changes/$part:$lower
            mount -t overlay -o "lowerdir=$lower,upperdir=$0/changes/$part,workdir=$0/scratch/$part" overlay "/$part"
        done
        mount -t tmpfs tmpfs /run
        mount -t proc proc /proc
        echo "$1" >/proc/sys/kernel/hostname
        ip link set lo up
        echo "$pid" >"$0/pid"
        while true; do sleep 3600 || true; done' "$folder" "$1" </dev/null >"$folder/boot.log" 2>&1
    eventually 20 "the host $1 to boot ($folder/boot.log)" pid_of "$1"
}

halt() {
    local pid
    pid=$(pid_of "$1") || return 0
    kill -KILL "$pid"
    eventually 60 "the host $1 to end" test ! -e "/proc/$pid"
}

connect() {
    on switch ip link add "$1" master bridge up type veth peer name "$1-end"
    nsenter --target "$(pid_of switch)" --net ip link set "$1-end" netns "$(pid_of "$1")" name eth0
    on "$1" ip address add "$(address_of "$1")/24" dev eth0
    on "$1" ip link set eth0 up
    # Through a router that does not exist, so that programs find their own address as on a server.
    on "$1" ip route add default via 203.0.113.1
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
    on switch bash "$repo/tests/testnet/filter" "$host" "$delay" "$loss" "$mtu"
}

# eventually SECONDS WHAT COMMAND…
eventually() {
    local deadline=$((SECONDS + $1)) pause=0.05
    until "${@:3}" >"$lab/last.log" 2>&1; do
        [ "$SECONDS" -lt "$deadline" ] || fail "waited $1 s for $2: $(tail -n 20 "$lab/last.log")"
        sleep "$pause"
        [ "$1" -le 60 ] || pause=3
    done
}

stop_hosts() {
    local host
    for host in "${hosts[@]}" switch image; do halt "$host"; done
}

down() {
    [ -e "$lab/packages" ] || return 0
    stop_hosts
    rm -rf "$lab"
}
