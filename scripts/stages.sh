# Sourced by the other scripts: where we are, where builds go, and timed stages.
# shellcheck shell=bash

set -euo pipefail
repo=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
cd "$repo"
target=${CARGO_TARGET_DIR:-$repo/target}
stage_report=()
# Debian keeps ip, nft and nginx outside an ordinary user's PATH.
PATH=$PATH:/usr/sbin:/sbin

say() { printf '\n== %s\n' "$*" >&2; }

fail() {
    printf 'error: %s\n' "$*" >&2
    exit 1
}

# skipped REASON: something could not be tested here. The summary of scripts/test repeats the reason.
skipped() {
    say "SKIPPED: $*"
    [ -z "${NYM_SKIP_LOG:-}" ] || echo "$*" >>"$NYM_SKIP_LOG"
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

# eventually SECONDS WHAT COMMAND…: repeats the command until it succeeds, and leaves what it printed in last_output.
eventually() {
    local deadline=$((SECONDS + $1)) pause=0.05
    until last_output=$("${@:3}" 2>&1); do
        [ "$SECONDS" -lt "$deadline" ] || fail "waited $1 s for $2: $(tail -n 20 <<<"$last_output")"
        sleep "$pause"
        [ "$1" -le 60 ] || pause=$(($1 > 180 ? 3 : 1))
    done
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
    if may_install; then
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

# may_install: whether missing Debian packages are installed, or only named.
may_install() { [ -z "${NYM_NO_INSTALL:-}" ] && [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null 2>&1; }

# need_cargo_tool NAME VERSION [conda]: puts it on the PATH, from a cache folder. With `conda`, conda-forge's build is tried first.
need_cargo_tool() {
    local name=$1 version=$2 folder=${XDG_CACHE_HOME:-$HOME/.cache}/nym/tools/$1-$2
    export PATH=$folder/bin:$PATH
    [[ $("$name" --version 2>/dev/null || "$name" "${name#cargo-}" --version 2>/dev/null) != "$name $version"* ]] || return 0
    say "installing $name $version in $folder"
    if [ "${3:-}" = conda ] && command -v micromamba >/dev/null 2>&1; then
        ! micromamba create --quiet --yes --prefix "$folder" --channel conda-forge "$name=$version" >&2 || return 0
    fi
    CARGO_PROFILE_DEV_DEBUG=false env -u CARGO_TARGET_DIR cargo install --locked --debug --root "$folder" "$name@$version"
}
need_nextest() { need_cargo_tool cargo-nextest 0.9.132 conda; }
need_cargo_deny() { need_cargo_tool cargo-deny 0.19.0 conda; }

# Earlier patch releases of Go than deploy/nyxd/go.mod names have known faults. With this setting, Go downloads that one.
[[ -n ${NYM_NO_INSTALL:-} || ${GOTOOLCHAIN:-} = go* ]] || export GOTOOLCHAIN=auto

# Nobody edits in CI, and incremental compilation makes a first build slower.
[ -z "${CI:-}" ] || export CARGO_INCREMENTAL=${CARGO_INCREMENTAL:-0}

# Cargo for the root workspace. If NYM_CLIPPY holds a lint option, clippy compiles our crates. That lints and builds in one
# pass, where `cargo clippy` would check every dependency once more. Only CI does so, because plain cargo cannot use the result.
workspace_cargo() {
    if [ -n "${NYM_CLIPPY:-}" ]; then
        RUSTC_WORKSPACE_WRAPPER=clippy-driver CLIPPY_ARGS=$NYM_CLIPPY cargo "$@"
    else
        cargo "$@"
    fi
}

# NYM_PROFILE=release makes any script build optimised programs. NYM_SKIP_BUILD=1 makes it use those that are there.
use_profile() {
    export NYM_PROFILE=$1
    built=$target/${1/#dev/debug}
}
use_profile "${NYM_PROFILE:-dev}"
cargo_build() { [ -n "${NYM_SKIP_BUILD:-}" ] || workspace_cargo build --profile "$NYM_PROFILE" --locked "$@"; }
cargo_test() { workspace_cargo test --profile "$NYM_PROFILE" --locked --workspace "$@"; }
# Only a stage's own command may set it.
unset NYM_OPTIONAL_NAMESPACE
loopback_only="--config=target.'cfg(unix)'.runner = ['$repo/tests/loopback-only']"

# One test more runs than there are cores, because many of them wait.
nextest() {
    local report=$repo/target/nextest/default/junit.xml status=0
    need ip iproute2
    # Each test has its own process, and they compile each contract once between them.
    local -x NYM_WASM_CACHE
    NYM_WASM_CACHE=$(mktemp -d)
    rm -f "$report"
    NEXTEST_TEST_THREADS=${NEXTEST_TEST_THREADS:-$(($(nproc) + 1))} workspace_cargo nextest run --cargo-profile "$NYM_PROFILE" \
        --locked --workspace "$loopback_only" "$@" || status=$?
    rm -rf "$NYM_WASM_CACHE"
    [ ! -f "$report" ] || print_slowest "$report"
    return "$status"
}

# print_slowest REPORT: from nextest's JUnit file.
print_slowest() {
    say "slowest tests"
    sed -nE 's/.*<testcase name="([^"]*)" classname="([^"]*)".* time="([0-9.]*)".*/\3 \2 \1/p' "$1" | LC_ALL=C sort -rn |
        LC_ALL=C awk 'NR <= 30 { printf "%7.1f s  %s %s\n", $1, $2, $3 } { sum += $1 } END { printf "%7.1f s  for all %d\n", sum, NR }' >&2
}

# `workspace-hack` asks for the features that the tests want too, so that they share all dependencies (scripts/features).
packages=(localnet nym-api nym-cli nym-client nym-credential-proxy nym-node nym-vpnc nyxlet)
programs=("${packages[@]}" nym-vpnd)
release_selection=(--bins "${packages[@]/#/--package=}")
programs_selection=("${release_selection[@]}" --package=workspace-hack)
everything_selection=(--workspace --bins --tests --examples --bench '*')

build_programs() { cargo_build "${programs_selection[@]}" "$@" && link_programs "${programs[@]}"; }

# And examples of ours, to meet their namesakes with the published SDK.
build_programs_and_client() {
    build_programs -p nym-sdk --example talk --example find_exits && link_programs examples/{talk,find_exits}
}

# build_tool NAME: one program alone, with the features of the whole workspace.
build_tool() { cargo_build --workspace --bin "$1" && link_programs "$1"; }

# link_programs NAME…: target/release/NAME is the program that was built last, whatever its profile and target folder.
link_programs() {
    mkdir -p "$repo/target/release"
    local program link
    for program in "$@"; do
        link=$repo/target/release/${program##*/}
        [ ! "$link" -ef "$built/$program" ] || continue
        [ ! -f "$link" ] || [ -L "$link" ] || echo "warning: the build in $built replaces $link" >&2
        ln -sfr "$built/$program" "$link"
    done
}
