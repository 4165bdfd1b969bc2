# shellcheck shell=bash
# Sourced by topology/package: turns the staged files in $work/tree into a .deb in $work/out.
# shellcheck disable=SC2154

# Prints the Debian packages that hold the libraries of an executable, with their versions.
library_dependencies() {
    # dpkg-shlibdeps insists on running in a source package.
    mkdir -p "$work/source/debian"
    touch "$work/source/debian/control"
    (cd "$work/source" && dpkg-shlibdeps --warnings=0 -O "$1") | sed 's/^shlibs:Depends=//'
}

# pack_deb FOLDER FILE. xz has a filter for x86 code, which dpkg can read but not write.
pack_deb() (
    local filters=(--lzma2=preset=9)
    if [[ $architecture == amd64 ]]; then filters=(--x86 "${filters[@]}"); fi
    mkdir "$work/members"
    cd "$work/members" || exit
    dpkg-deb --root-owner-group -Znone --build "$1" plain.deb >/dev/null
    ar x plain.deb
    xz --threads=1 control.tar
    xz --threads=1 "${filters[@]}" data.tar
    ar rcD "$2" debian-binary control.tar.xz data.tar.xz
)

build_deb() {
    local package=$work/deb debian=$root/topology/packaging/debian depends size_kib
    local usr=$work/deb/usr
    local maintainer="${DEBFULLNAME:-Downpour maintainers} <${DEBEMAIL:-downpour@example.org}>"
    mkdir -p "$package"/{DEBIAN,etc/downpour,lib/systemd}
    cp -a "$work/tree" "$usr"
    mv "$usr"/share/zsh/{site-functions,vendor-completions}
    # Debian 12 wants units in /lib, which later releases link to /usr/lib.
    mv "$usr/lib/systemd/system" "$package/lib/systemd/"
    rmdir "$usr/lib/systemd"
    sed -i 's#/usr/local/bin/#/usr/bin/#' "$package"/lib/systemd/system/*.service
    gzip -9n >"$usr/share/doc/downpour/changelog.gz" <<CHANGELOG
downpour ($version) unstable; urgency=medium

  * Built by topology/package. The repository's log lists the changes.

 -- $maintainer  $(date -u -R -d "@$SOURCE_DATE_EPOCH")
CHANGELOG

    depends=$(library_dependencies "$usr/bin/downpour")
    size_kib=$(du -sk --apparent-size "$package" | cut -f 1)
    cat - "$debian/control" >"$package/DEBIAN/control" <<CONTROL
Package: downpour
Version: $version
Architecture: $architecture
Maintainer: $maintainer
Installed-Size: $size_kib
Depends: $depends, passwd
CONTROL
    install -m 755 -t "$package/DEBIAN" "$debian"/{postinst,prerm,postrm}
    (cd "$package" && find lib usr -type f -print0 | sort -z | xargs -0 md5sum >DEBIAN/md5sums)
    pack_deb "$package" "$work/out/downpour_${version}_$architecture.deb"
}
