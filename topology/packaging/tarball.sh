# shellcheck shell=bash
# Sourced by topology/package: turns the staged files in $work/tree into a tarball in $work/out.
# shellcheck disable=SC2154

build_tarball() {
    local name=downpour-$version-linux-$architecture library file glibc
    local tree=$work/$name
    cp -a "$work/tree" "$tree"

    # The file name of hiredis differs between current distributions, and many servers lack libyaml.
    for library in hiredis yaml; do
        file=$(ldd "$binary" | awk -v name="^lib${library}[.-]" '$1 ~ name { print $3 }')
        install -D -m 644 -t "$tree/lib/downpour" "$file"
        install -m 644 "/usr/share/doc/$(package_of "$file")/copyright" \
            "$tree/share/doc/downpour/copyright.$library"
    done
    # shellcheck disable=SC2016
    patchelf --set-rpath '$ORIGIN/../lib/downpour' "$tree/bin/downpour"

    glibc=$(objdump -p "$binary" | grep -oP '\bGLIBC_\K[0-9.]+' | sort -V | tail -n 1)
    cat >"$tree/share/doc/downpour/README" <<README
Downpour $version for Linux on $architecture

Run bin/downpour where it is, or install everything:

    sudo tar -xf $name.tar.xz -C /usr/local --strip-components=1 --no-overwrite-dir

It needs no Swift. It needs glibc $glibc or later, and these libraries:

$(needed_libraries "$binary" | grep -vE '^(libhiredis|libyaml|ld-linux|lib[cm]\.)' | sort | sed 's/^/    /')

On Debian and Ubuntu:

    sudo apt install libcurl4 libmariadb3 libsqlite3-0 ca-certificates

Sending events to Kafka also needs librdkafka.so.1 (librdkafka1).
README
    tar -C "$work" --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$SOURCE_DATE_EPOCH" \
        -cf - "$name" | xz --threads=0 >"$work/out/$name.tar.xz"
}
