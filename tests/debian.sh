# Small Debian systems for tests. Sourced after scripts/stages.sh; needs root.
# shellcheck shell=bash

# debian_root SUITE PACKAGE…: prints the folder of a system with these packages. It is cached, so do not change it.
debian_root() {
    local packages="${*:2}" folder
    folder=${XDG_CACHE_HOME:-$HOME/.cache}/nym/debian/$1-$(sha256sum <<<"$packages" | cut -c1-12)
    if [ ! -d "$folder" ]; then
        need mmdebstrap mmdebstrap
        say "installing Debian $1 in $folder"
        rm -rf --one-file-system "$folder.part"
        mkdir -p "$folder.part"
        # With its own mounts, an interrupted run leaves none behind.
        unshare --mount mmdebstrap --quiet --variant=apt --dpkgopt=force-unsafe-io --include="$packages" "$1" "$folder.part" >&2 ||
            fail "Debian $1 cannot be installed"
        mv "$folder.part" "$folder"
    fi
    echo "$folder"
}
