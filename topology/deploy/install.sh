#!/bin/sh
# Installs the files that `downpour init` wrote to this folder, over SSH.
#
#   install nodes [USER]                         all nodes of topology.yaml, at its hosts
#   install NODE=USER@HOST...                    some of them, such as n1=root@10.0.0.11
#   install nginx=USER@HOST [CERTIFICATE KEY]    nginx; it keeps its PEM files if none are given
#   install certificates [HOST...]               only issues them, and makes the authority if needed
#
# The user is root, or may use sudo without a password. A replaced file stays as NAME~, and so does
# a node's file that this script has installed, and that is no longer in this folder.
# Installing nodes also issues and renews their certificates, if this folder has an authority.
# Nodes are started, but never restarted. nginx is reloaded if it accepts the new files.
set -eu
umask 077
folder=$(dirname "$0")

# fail STATUS MESSAGE
fail() {
    echo "install: $2" >&2
    exit "$1"
}

# put MODE GROUP DIRECTORY FILE...
# With coreutils 9.1, `install --backup=simple` would leave the old file in the working directory.
put() {
    mode=$1 group=$2 directory=$3
    shift 3
    for file; do
        target=$directory/${file##*/}
        [ ! -e "$target" ] || cmp -s "$file" "$target" || cp -p "$target" "$target~"
        install -m "$mode" -g "$group" "$file" "$target"
    done
}

# The functions down to install_nginx run as root on the other machine, in a copy of the files.

# put_tls FILE: a certificate is public, and the shop reads it as another user. A key is not.
put_tls() {
    mode=640
    if grep -q 'BEGIN CERTIFICATE' "$1" && ! grep -q 'PRIVATE KEY' "$1"; then mode=644; fi
    # An earlier release closed the directory, which may be all that protects a key put there by hand.
    case $(stat -c %A /etc/downpour/tls 2>/dev/null) in *-) chmod -R o= /etc/downpour/tls ;; esac
    install -d -m 755 -g downpour /etc/downpour/tls
    put "$mode" downpour /etc/downpour/tls "$1"
}

# data_of NODE: prints the node's data directory, by the installed settings.
data_of() {
    {
        echo "/var/lib/downpour/$1"
        grep -hs ^DOWNPOUR_DATA= /etc/downpour/secrets.env "/etc/downpour/$1.env" || true
    } | tail -n 1 | sed "s/^DOWNPOUR_DATA=//; s/[\"'\r]//g; s|/* *\$||"
}

has_files() { [ -n "$(ls -A "$1" 2>/dev/null)" ]; }

# set_aside NODE: renames the node's files that an earlier run has installed, and this one lacks.
set_aside() {
    record=/etc/downpour/.installed-$1
    for file in "$1.env" tls/*; do [ ! -e "$file" ] || echo "$file"; done >installed
    [ ! -e "$record" ] || while IFS= read -r file; do
        target=/etc/downpour/$file
        if [ -e "$file" ] || [ ! -e "$target" ]; then continue; fi
        # A running node has the previous settings, and reads certificates for each connection.
        if [ "$file" != "$1.env" ] && grep -qsF -- "$file" /etc/downpour/*; then
            echo "$1 keeps $target, which its present or previous settings name"
            echo "$file" >>installed
        elif grep -qs ^DOWNPOUR_DATA= "$target" && has_files "$(data_of "$1")"; then
            echo "install: warning: $target stays in force on $1, because it leads to the node's" \
                "data. Put DOWNPOUR_DATA=$(data_of "$1") into $file again, or move the data" >&2
            echo "$file" >>installed
        else
            mv -f "$target" "$target~"
            echo "$1: $file is no longer in the folder, so it is set aside as $target~"
        fi
    done <"$record"
    install -m 600 installed "$record"
    if ! grep -qxF -- "$1.env" installed && [ -e "/etc/downpour/$1.env" ]; then
        echo "install: warning: /etc/downpour/$1.env stays in force on $1. It is not in the folder," \
            "and this script has no record of installing it; delete it there if it is outdated" >&2
    fi
}

install_node() {
    getent group downpour >/dev/null || fail 69 "install Downpour's package on that machine first"
    data=$(data_of "$1")
    install -d -m 755 /etc/downpour
    put 644 root /etc/downpour topology.yaml
    # systemd reads the settings as root. The node itself reads the other files.
    put 600 root /etc/downpour ./*.env
    put 640 downpour /etc/downpour accounts.txt
    for pem in authority/hosts/*; do [ ! -e "$pem" ] || mv "$pem" tls/node.pem; done
    for pem in tls/*; do [ ! -e "$pem" ] || put_tls "$pem"; done
    set_aside "$1"
    if has_files "$data" && [ "$(realpath -m "$(data_of "$1")")" != "$(realpath "$data")" ]; then
        echo "install: warning: $1 has data in $data, but will start in $(data_of "$1")." \
            "Stop it and move the data, or correct DOWNPOUR_DATA" >&2
    fi
}

start_node() {
    if systemctl is-active --quiet "downpour@$1"; then
        echo "$1 has the files, and keeps its settings until you run: systemctl restart downpour@$1"
        return
    fi
    systemctl enable --now "downpour@$1" || fail 1 "$1 did not start; see: journalctl -u downpour@$1"
    echo "$1 is running"
}

install_nginx() {
    command -v nginx >/dev/null || fail 69 "install nginx on that machine first"
    tls=/etc/nginx/tls
    [ ! -e downpour.pem ] || tls=$PWD
    [ -e "$tls/downpour.pem" ] || fail 64 "nginx has no certificate yet; name one and its key"
    sed "s|/etc/nginx/tls/downpour\.|$tls/downpour.|" nginx.conf >trial.conf
    nginx -q -t -c "$PWD/trial.conf" || fail 78 "nginx rejects the new files, and keeps its old ones"
    if [ -e downpour.pem ]; then
        mkdir -p /etc/nginx/tls
        put 600 root /etc/nginx/tls downpour.pem downpour.key
    fi
    put 644 root /etc/nginx nginx.conf nginx-nodes.conf
    systemctl reload-or-restart nginx
    echo "nginx is running"
}

# on NAME=USER@HOST FUNCTION [FILE...]: runs one of those, with this script and files of the folder.
on() (
    name=${1%%=*} login=${1#*=} step=$2
    shift 2
    # shellcheck disable=SC2029
    tar -C "$folder" -chf - install "$@" |
        ssh -- "$login" "copy=\$(mktemp -d) && trap 'rm -rf \"\$copy\"' EXIT &&
            tar -C \"\$copy\" --no-same-owner -xmf - && sh \"\$copy/install\" --here $step $name"
)

usage() {
    fail 64 "usage: install nodes [USER], install NODE=USER@HOST..., install nginx=USER@HOST [CERTIFICATE KEY], or install certificates"
}

# The functions down to certify run in this folder, with temporary files in $work.

ssl() { openssl "$@" 2>"$work/errors" || fail 70 "openssl $1 failed: $(cat "$work/errors")"; }

is_address() { case $1 in *:*) ;; *[!0-9.]*) return 1 ;; esac; }

# sign KEY SUBJECT DAYS OPTION...: prints a certificate for that key, with $work/extensions.
sign() {
    printf '[req]\ndistinguished_name=name\n[name]\n' >"$work/config"
    ssl req -new -config "$work/config" -key "$1" -subj "/CN=$2" -out "$work/request"
    days=$3
    shift 3
    ssl x509 -req -in "$work/request" -sha256 -days "$days" -extfile "$work/extensions" \
        -set_serial "0x$(openssl rand -hex 16)" "$@"
}

new_key() { ssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out "$1"; }

# permit NAME...: lets the authority certify these names, beside its earlier ones, and no others.
# It has no constraint on addresses, because clients that use BoringSSL would reject that.
permit() {
    known='' added=''
    if [ -e tls/cluster-ca.pem ]; then
        known=$(openssl x509 -in tls/cluster-ca.pem -noout -text | sed -n 's/^ *DNS://p')
    fi
    for name; do
        # shellcheck disable=SC2086
        is_address "$name" || printf '%s\n' $known $added | grep -qxF -- "$name" || added="$added $name"
    done
    [ -n "$added" ] || return 0
    # shellcheck disable=SC2086
    printf '%s\n' basicConstraints=critical,CA:TRUE,pathlen:0 keyUsage=critical,keyCertSign \
        extendedKeyUsage=serverAuth subjectKeyIdentifier=hash \
        "nameConstraints=critical$(printf ',permitted;DNS:%s' $known $added)" >"$work/extensions"
    # The key and the subject stay the same, so all certificates remain valid.
    id=$(openssl pkey -in authority/key.pem -pubout | openssl dgst -sha256 -r | cut -c 1-12)
    sign authority/key.pem "Downpour authority $id" 36500 -signkey authority/key.pem >"$work/new"
    chmod 644 "$work/new"
    mv -f "$work/new" tls/cluster-ca.pem
    [ -z "$known" ] || echo "install: warning: tls/cluster-ca.pem now also covers$added. Run" \
        "'install nodes', and give the new file to back ends and browsers, or they reject those names" >&2
}

# issue HOST NAME...: leaves the host a certificate for all these names, with over five years to go.
issue() {
    pem=authority/hosts/$1.pem later=$(($(date +%s) + 5 * 365 * 86400)) names='' is_good=true
    for name; do
        if is_address "$name"; then kind=IP check=-verify_ip; else kind=DNS check=-verify_hostname; fi
        names=$names,$kind:$name
        openssl verify -CAfile tls/cluster-ca.pem -attime "$later" "$check" "$name" "$pem" \
            >/dev/null 2>&1 || is_good=false
    done
    if "$is_good"; then return; fi
    printf '%s\n' basicConstraints=critical,CA:FALSE keyUsage=critical,digitalSignature \
        extendedKeyUsage=serverAuth authorityKeyIdentifier=keyid "subjectAltName=${names#,}" \
        >"$work/extensions"
    new_key "$work/key"
    sign "$work/key" "Downpour node" 3653 -CA tls/cluster-ca.pem -CAkey authority/key.pem >"$work/new"
    cat "$work/key" >>"$work/new"
    [ ! -e "$pem" ] || echo "$1 has a new certificate, which its node uses after a reload or a restart"
    mv -f "$work/new" "$pem"
}

# certify [HOST...]: by default, the hosts of topology.yaml.
certify() (
    command -v openssl >/dev/null || fail 69 "install openssl on this machine first"
    hosts=$*
    if [ -z "$hosts" ]; then
        hosts=$(downpour topology check "$folder/topology.yaml" --hosts)
        hosts=$(echo "$hosts" | cut -d ' ' -f 2)
    fi
    CDPATH='' cd -- "$folder"
    set -f
    # Loopback is for tunnels.
    aliases="localhost 127.0.0.1 $([ ! -e authority/aliases ] || sed 's/#.*//' authority/aliases | tr -d '\r')"
    for name in $hosts $aliases; do
        case $name in [.-]* | *[!A-Za-z0-9.:_-]*) fail 65 "'$name' is not a host's name or address" ;; esac
    done
    [ -e authority/key.pem ] || [ ! -e tls/cluster-ca.pem ] ||
        fail 78 "$folder/authority/key.pem is missing; restore it from a copy of this folder"
    mkdir -p authority/hosts tls
    work=$(mktemp -d authority/work.XXXXXX)
    trap 'rm -rf "$work"' EXIT
    [ -e authority/key.pem ] || new_key authority/key.pem
    # shellcheck disable=SC2086
    permit $hosts $aliases
    # shellcheck disable=SC2086
    for host in $hosts; do issue "$host" $aliases; done
)

deploy_nginx() {
    [ $# = 1 ] || [ $# = 3 ] || usage
    copy=$(mktemp -d)
    trap 'rm -rf "$copy"' EXIT
    trap 'exit 1' HUP INT TERM
    cp -- "$folder/install" "$folder/nginx/nginx.conf" "$folder/nginx/nginx-nodes.conf" "$copy"
    folder=$copy
    if [ $# = 3 ]; then
        cp -- "$2" "$copy/downpour.pem"
        cp -- "$3" "$copy/downpour.key"
    fi
    on "$1" install_nginx nginx.conf nginx-nodes.conf ${2:+downpour.pem downpour.key}
}

deploy_nodes() {
    report=$(downpour topology check "$folder/topology.yaml" --json 2>&1) || fail 65 "$report"
    for file in secrets.env accounts.txt; do
        [ -r "$folder/$file" ] || fail 78 "cannot read $folder/$file"
    done
    for node; do
        case $node in *[!A-Za-z0-9._-]*=*) usage ;; ?*=?*) ;; *) usage ;; esac
        printf '%s' "$report" | grep -qF "\"${node%%=*}\"" ||
            fail 65 "$folder/topology.yaml has no node ${node%%=*}"
    done
    [ ! -e "$folder/tls/cluster-ca.pem" ] || certify
    hosts=$(downpour topology check "$folder/topology.yaml" --hosts)
    for node; do
        pem=authority/hosts/$(echo "$hosts" | awk -v name="${node%%=*}" '$1 == name { print $2 }').pem
        files="topology.yaml secrets.env accounts.txt"
        for file in "${node%%=*}.env" tls "$pem"; do [ ! -e "$folder/$file" ] || files="$files $file"; done
        # shellcheck disable=SC2086
        on "$node" install_node $files || fail $? "cannot install $node; no node was started"
    done
    # They start together, or the first would create all shards and have to hand most of them on.
    starts='' status=0
    for node; do
        on "$node" start_node &
        starts="$starts $!"
    done
    for start in $starts; do wait "$start" || status=$?; done
    return "$status"
}

deploy_all_nodes() {
    [ $# -le 2 ] || usage
    user=${2:-root}
    case $user in -* | *[!A-Za-z0-9._-]*) usage ;; esac
    hosts=$(downpour topology check "$folder/topology.yaml" --hosts)
    # shellcheck disable=SC2046
    deploy_nodes $(echo "$hosts" | sed "s/ /=$user@/")
}

case ${1:-} in
--here)
    [ "$(id -u)" = 0 ] || exec sudo -n sh "$0" "$@"
    cd "$folder"
    "$2" "$3"
    ;;
certificates)
    shift
    certify "$@"
    ;;
nodes) deploy_all_nodes "$@" ;;
nginx=?*) deploy_nginx "$@" ;;
*=*) deploy_nodes "$@" ;;
*) usage ;;
esac
