# The last release, for the tests that upgrade from it. Sourced after scripts/stages.sh.
# shellcheck shell=bash

release=b2c97538
checkout=${XDG_CACHE_HOME:-$HOME/.cache}/nym/release-$release

# unpack COMMIT FOLDER
unpack() {
    git cat-file -e "$1^{commit}" || fail "the commit $1 is missing: run 'git fetch --unshallow'"
    mkdir -p "$2"
    git archive "$1" | tar --extract --touch --directory "$2"
}

# Leaves its programs and the folder `contracts` in $checkout/built, unless they are there.
build_release() (
    [ ! -d "$checkout/built" ] || return 0
    unpack $release "$checkout"
    cd "$checkout" || return
    unset CARGO_TARGET_DIR NYM_SKIP_BUILD NYM_CLIPPY
    export NYM_PROFILE=dev CARGO_INCREMENTAL=0
    local names=(localnet nym-{node,api,cli,client,credential-proxy,vpnc,vpnd})
    NYM_COMMIT=$release cargo build --locked --workspace "${names[@]/#/--bin=}"
    scripts/contracts ours
    mkdir -p target/built
    cp -r "${names[@]/#/target/debug/}" target/contracts target/built
    mv target/built .
    rm -r target/debug
)
