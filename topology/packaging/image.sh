# shellcheck shell=bash
# Sourced by topology/package: builds the container image from this machine's libraries, with
# buildah and without a daemon or a registry, and writes it to $work/out.
# shellcheck disable=SC2154

# Copies files of this machine into the image, and notes their Debian packages.
copy_into_image() {
    local file
    for file in "$@"; do
        install -D -m 755 "$file" "$image_root$file"
        package_of "$file" >>"$work/image-packages"
    done
}

# Lists the Debian packages in the image, for vulnerability scanners, and adds their licences.
describe_image_packages() {
    local package
    mkdir -p "$image_root/var/lib/dpkg/status.d"
    sort -u "$work/image-packages" | while read -r package; do
        dpkg-query --status "$package" >"$image_root/var/lib/dpkg/status.d/$package"
        if [[ -f /usr/share/doc/$package/copyright ]]; then
            install -D -m 644 {,"$image_root"}"/usr/share/doc/$package/copyright"
        fi
    done
    cp -a /usr/share/common-licenses "$image_root/usr/share/"
    install -m 644 /etc/os-release "$image_root/etc/"
}

fill_image_root() {
    local libraries plugins linked
    libraries=$(library_folder)
    mkdir -p "$image_root"/{etc/ssl/certs,etc/downpour,usr/lib/ssl,usr/share/doc,tmp,var/tmp}
    chmod 1777 "$image_root"/{tmp,var/tmp}
    ln -s usr/lib "$image_root/lib"
    install -D "$work/tree/bin/downpour" "$image_root/usr/local/bin/downpour"
    cp -a "$work/tree/share/doc/downpour" "$image_root/usr/share/doc/"

    # Loaded at run time, so ldd does not list them: Kafka's client, and the database's ways to
    # sign in, of which MySQL needs caching_sha2_password.
    plugins=("$libraries/librdkafka.so.1" "$libraries"/libmariadb3/plugin/*.so)
    linked_libraries "$binary" "${plugins[@]}" >"$work/linked"
    mapfile -t linked <"$work/linked"
    copy_into_image "${plugins[@]}" "${linked[@]}"
    # For the encodings of providers' bills.
    copy_into_image "$libraries"/gconv/{GB18030,UTF-16}.so "$libraries/gconv/gconv-modules.cache"

    public_authorities >"$image_root/etc/ssl/certs/ca-certificates.crt"
    ln -s /etc/ssl/certs/ca-certificates.crt "$image_root/usr/lib/ssl/cert.pem"
    ln -s /etc/ssl/certs "$image_root/usr/lib/ssl/certs"
    copy_time_zones "$image_root/usr/share"
    ln -s /usr/share/zoneinfo/Etc/UTC "$image_root/etc/localtime"
    printf '%s\n' ca-certificates tzdata >>"$work/image-packages"

    printf '%s\n' 'root:x:0:0::/:/sbin/nologin' \
        'downpour:x:10001:10001::/var/lib/downpour:/sbin/nologin' >"$image_root/etc/passwd"
    printf '%s\n' 'root:x:0:' 'downpour:x:10001:' >"$image_root/etc/group"
    echo 'hosts: files dns' >"$image_root/etc/nsswitch.conf"
    describe_image_packages
}

# Uses a store of its own, so the user's images stay as they are. vfs needs no mounts.
private_buildah() {
    buildah --root "$work/store" --runroot "$work/run" --storage-driver vfs "$@"
}

build_image() {
    local image_root=$work/image/root name=downpour-$version-linux-$architecture
    fill_image_root
    install -d -m 700 "$work/image/data/downpour"
    # Only Docker's format has a field for the health check; the OCI archive is converted from it.
    private_buildah build --quiet --format docker --isolation chroot --tag downpour \
        --timestamp "$SOURCE_DATE_EPOCH" --label "org.opencontainers.image.version=$version" \
        --file "$root/topology/deploy/Containerfile.scratch" "$work/image" >/dev/null
    private_buildah push --quiet downpour "oci-archive:$work/out/$name.oci.tar:downpour:latest"
    private_buildah push --quiet downpour "docker-archive:$work/docker.tar:downpour:latest"
    gzip -n <"$work/docker.tar" >"$work/out/$name.docker.tar.gz"
    # Without root, only buildah can delete files that belong to the image's user.
    private_buildah rmi --all >/dev/null
}
