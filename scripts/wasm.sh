# Sourced by the scripts that build for wasm32, after stages.sh.
# shellcheck shell=bash

wasm_target=$target/wasm
cargo_command=(cargo)
linker=

# Chooses the compiler: rustup's with its library source, or Debian's. The standard library is
# built along: machines need no compiled one for wasm32, and the one that comes compiled uses bulk
# memory operations, which chains refuse.
choose_compiler() {
    # Building the standard library is still an unstable option of a stable compiler.
    export RUSTC_BOOTSTRAP=1
    if [ -d "$(library_source)" ]; then
        return
    fi
    if [ -z "${NYM_NO_INSTALL:-}" ] && command -v rustup >/dev/null 2>&1 && timeout 300 rustup component add rust-src >&2; then
        return
    fi
    say "no library source for $(rustc --version): using Debian's compiler"
    need_package rustc-web
    need_package cargo-web
    need_package rust-web-src
    need wasm-ld lld
    export PATH=/usr/bin:$PATH
    cargo_command=(/usr/bin/cargo)
    linker="-C linker=wasm-ld -C link-arg=--allow-undefined"
}

# What a release's contracts are built with. Any other version of either gives other bytes.
release_rustc="rustc 1.95.0 (59807616e 2026-04-14)"
release_wasm_opt=108

# In place of choose_compiler: selects those tools, or says how to get them.
choose_release_tools() {
    local version=${release_rustc#rustc }
    version=${version%% *}
    [ "$(git rev-parse --show-toplevel --is-shallow-repository 2>/dev/null | paste -sd' ')" = "$(pwd -P) false" ] ||
        fail "the contracts name their last commit, so a release needs a git clone with its history: git fetch --unshallow"
    [ "$(uname -sm)" = "Linux x86_64" ] || fail "releases of the contracts are built on x86-64 Linux"
    [ "$(rustc --version)" = "$release_rustc" ] || export RUSTUP_TOOLCHAIN=$version RUSTUP_AUTO_INSTALL=0
    if [ "$(rustc --version 2>/dev/null)" != "$release_rustc" ] ||
        ! { [ -d "$(library_source)" ] || { [ -z "${NYM_NO_INSTALL:-}" ] && rustup component add rust-src >&2; }; }; then
        fail "a release needs $release_rustc: run 'rustup toolchain install $version --profile minimal --component rust-src'"
    fi
    export RUSTC_BOOTSTRAP=1
    unset CARGO_ENCODED_RUSTFLAGS RUSTC "${!CARGO_PROFILE_@}" "${!BINARYEN_@}"
    has_release_wasm_opt && return
    export PATH=$repo/deploy/wasm-opt/node_modules/.bin:$PATH
    need node nodejs
    has_release_wasm_opt || { need npm npm && npm ci --prefix deploy/wasm-opt --silent --no-audit --no-fund --prefer-offline; }
    hash -r
    has_release_wasm_opt || fail "a release needs wasm-opt $release_wasm_opt, and deploy/wasm-opt does not provide it"
}

has_release_wasm_opt() { [ "$(wasm-opt --version 2>/dev/null | cut -d' ' -f3)" = "$release_wasm_opt" ]; }

library_source() { printf '%s/lib/rustlib/src/rust/library' "$(rustc --print sysroot)"; }

need_package() {
    [ "$(dpkg-query -W -f='${Status}' "$1" 2>/dev/null)" != "install ok installed" ] || return 0
    if may_install; then
        say "installing $1"
        apt_refresh
        DEBIAN_FRONTEND=noninteractive apt-get install -y -qq "$1" >/dev/null ||
            fail "$1 cannot be installed here: 'rustup component add rust-src' is the other way to a compiler for wasm"
    else
        fail "no compiler for wasm: run 'rustup component add rust-src', or on Debian 'sudo apt-get install rustc-web cargo-web rust-web-src lld binaryen', then run this again"
    fi
}

# Every build takes the same flags, so that std is compiled once.
set_flags() {
    local sysroot crates
    sysroot=$(rustc --print sysroot)
    # Chains run the instruction set of 2017 only, hence mvp.
    RUSTFLAGS="-C target-cpu=mvp -C embed-bitcode=yes -C link-arg=-s $linker --remap-path-prefix=$repo=/nym \
--remap-path-prefix=$sysroot=/rust --remap-path-prefix=$(readlink -f "$sysroot/lib/rustlib/src/rust")=/rust/lib/rustlib/src/rust"
    # One name for every crate's source, whatever registry or mirror it came from.
    for crates in "${CARGO_HOME:-$HOME/.cargo}"/registry/src/*; do
        RUSTFLAGS+=" --remap-path-prefix=$crates=/crates"
    done
    export RUSTFLAGS
}

# wasm_cargo SUBCOMMAND ARGUMENTS…: cargo for wasm32, with the standard library built along.
wasm_cargo() {
    local subcommand=$1
    shift
    CARGO_INCREMENTAL=0 CARGO_TARGET_DIR=$wasm_target "${cargo_command[@]}" "$subcommand" --locked --quiet \
        --target wasm32-unknown-unknown -Zbuild-std=core,alloc,std,panic_abort "$@"
}
