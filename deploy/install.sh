# What the release archive and the Debian packages share. Sourced after scripts/stages.sh.
# shellcheck shell=bash

# program_version PROGRAM
program_version() {
    if [ "${1##*/}" = nyxd ]; then homeless "$1" version; else "$1" --version | cut -d' ' -f2; fi
}

# homeless COMMAND…: every command of nyxd writes a configuration into its home.
homeless() (
    home=$(mktemp -d)
    trap 'rm -r "$home"' EXIT
    HOME=$home "$@"
)

# install_program FILE DESTINATION. target/release may hold links to unoptimised builds, which only tests package.
install_program() {
    [[ $(realpath "$1") != */debug/"${1##*/}" || $NYM_PROFILE = dev ]] ||
        fail "$1 is an unoptimised build: run 'cargo build --release -p ${1##*/}'"
    install -D "$1" "$2"
}

# install_help PROGRAM NAME SHARE: writes its completions and man pages below the folder SHARE.
install_help() {
    local program=$1 name=$2 share=$3
    mkdir -p "$share"/{bash-completion/completions,zsh/vendor-completions,fish/vendor_completions.d}
    if [ "$name" = nyxd ]; then
        # It has no man pages.
        homeless "$program" completion bash >"$share/bash-completion/completions/$name"
        homeless "$program" completion zsh >"$share/zsh/vendor-completions/_$name"
        homeless "$program" completion fish >"$share/fish/vendor_completions.d/$name.fish"
        return
    fi
    "$program" completions bash >"$share/bash-completion/completions/$name"
    "$program" completions fish >"$share/fish/vendor_completions.d/$name.fish"
    # Zsh runs this file as the completion function the first time, so it ends with a call.
    { echo "#compdef $name" && "$program" completions zsh && echo "_$name"; } >"$share/zsh/vendor-completions/_$name"
    mkdir -p "$share/man/man1"
    "$program" generate-man-pages "$share/man/man1"
    find "$share/man/man1" -name '*.1' -exec gzip -9n {} +
}
