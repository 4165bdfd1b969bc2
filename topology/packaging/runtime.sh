# shellcheck shell=bash
# Sourced by topology/package: finds the files of this machine that the program needs at run time.
# The tarball and the image both bring them.
# shellcheck disable=SC2154

library_folder() { echo "/usr/lib/$(dpkg-architecture --query DEB_HOST_MULTIARCH)"; }

# linked_libraries FILE...: prints the loader and the libraries that these ELF files need.
linked_libraries() {
    ldd "$@" >"$work/ldd" || fail 69 "a library is missing; run topology/install-packages package"
    if grep 'not found' "$work/ldd" >&2; then fail 69 "this machine lacks the libraries above"; fi
    grep -oP '/.+(?= \(0x)' "$work/ldd" | sort -u
}

# Prints only Debian's public authorities: this machine's own bundle may have private ones too.
public_authorities() { awk 1 /usr/share/ca-certificates/mozilla/*.crt; }

# copy_time_zones FOLDER: for TZ, and for timers if these rules are newer than the executable's.
copy_time_zones() {
    cp -a /usr/share/zoneinfo "$1/"
    rm -rf "$1"/zoneinfo/{right,posix,localtime}
}
