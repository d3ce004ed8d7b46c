# Sourced by the other scripts: where we are, where builds go, and timed stages.
# shellcheck shell=bash

set -euo pipefail
repo=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
cd "$repo"
target=${CARGO_TARGET_DIR:-$repo/target}
stage_report=()

say() { printf '\n== %s\n' "$*" >&2; }

fail() {
    printf 'error: %s\n' "$*" >&2
    exit 1
}

# stage NAME COMMAND...: runs it, prints how long it took, stops at the first failure.
stage() {
    local name=$1 started=$SECONDS status
    shift
    say "$name"
    # Not as a condition: bash would then go on after a failing command inside a function.
    set +e
    (set -e && "$@")
    status=$?
    set -e
    if [ "$status" != 0 ]; then
        print_stages
        fail "stage '$name' failed after $((SECONDS - started)) s"
    fi
    stage_report+=("$(printf '%5d s  %s' $((SECONDS - started)) "$name")")
    printf '== %s: %d s\n' "$name" $((SECONDS - started)) >&2
}

# beside COMMAND...: runs it in the background. It ends, with all that it has started, when this script or stage does.
beside() {
    set -m
    "$@" </dev/null &
    set +m
    # shellcheck disable=SC2064
    trap "kill -- -$! 2>/dev/null || true" EXIT
}

print_stages() {
    say "stages"
    [ ${#stage_report[@]} -eq 0 ] || printf '%s\n' "${stage_report[@]}" >&2
    printf '%5d s  in all\n' "$SECONDS" >&2
}

# need COMMAND DEBIAN-PACKAGE [APT-OPTION]: installs the package where we may, else says what to do.
need() {
    local command=$1 package=$2
    command -v "$command" >/dev/null 2>&1 && return
    if [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null 2>&1; then
        say "installing $package (for $command)"
        apt_refresh
        DEBIAN_FRONTEND=noninteractive apt-get install -y -qq "${@:2}" >/dev/null
    else
        fail "$command is missing: install it with 'sudo apt-get install ${*:2}', then run this again"
    fi
}

apt_refreshed=
apt_refresh() {
    [ -n "$apt_refreshed" ] || apt-get update -qq >/dev/null
    apt_refreshed=yes
}

need_rust() {
    command -v cargo >/dev/null 2>&1 ||
        fail "cargo is missing: install Rust 1.95 or newer (rustup is the usual way), then run this again"
    local version
    version=$(rustc --version | awk '{print $2}')
    printf '1.95.0\n%s\n' "${version%%-*}" | sort -CV ||
        fail "Rust $version is too old: 1.95 is the least, 'rustup update stable' brings a newer one"
    need cc build-essential
    need ld.lld lld
}

# What `localnet` starts and what the README types, nothing else. `workspace-hack` asks for the features that the tests
# want too, so that `build_everything` compiles no shared crate once more (scripts/features).
programs=(localnet nym-api nym-cli nym-client nym-node nym-vpnc nyxlet)
# shellcheck disable=SC2207
programs_selection=(--bins $(printf -- '-p %s ' "${programs[@]}") -p workspace-hack)
build_programs() {
    cargo build --release --locked "${programs_selection[@]}" "$@" || return 1
    leave_programs "${programs[@]}"
}

# And examples of ours, to meet their namesakes with the published SDK.
build_programs_and_client() {
    build_programs -p nym-sdk --example talk --example find_exits || return 1
    mkdir -p "$repo/target/release"
    cp -u "$target"/release/examples/{talk,find_exits} "$repo/target/release"
}

# The tests of the workspace, with the programs that they and the scripts start. The bench is compiled as a test only.
tools=(contracts-check engines)
# shellcheck disable=SC2207
everything_selection=(--workspace --tests $(printf -- '--bin %s ' "${programs[@]}" "${tools[@]}"))
build_everything() {
    cargo build --release --locked "${everything_selection[@]}" || return 1
    leave_programs "${programs[@]}" "${tools[@]}"
}

# leave_programs NAME…: in target/release, whatever target folder is in use.
leave_programs() {
    [ "$target" != "$repo/target" ] || return 0
    mkdir -p "$repo/target/release"
    local program
    for program in "$@"; do
        cp -u "$target/release/$program" "$repo/target/release/$program"
    done
}
