#!/bin/sh
# The part of `downpour install` that keeps a folder's authority, and issues the hosts' certificates.
#
#   [ADDS_AUTHORITY=1] certificates.sh FOLDER HOST...
#
# authority/key.pem signs. While it is being replaced, next-key.pem or previous-key.pem is beside
# it, and tls/cluster-ca.pem has a certificate for each of them. It may be interrupted, and run again.
set -eu
umask 077

# fail STATUS MESSAGE
fail() {
    echo "install: $2" >&2
    exit "$1"
}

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

# authority KEY NAME...: prints the key's certificate, which may certify these names, its earlier
# ones, and no others. It has no constraint on addresses: clients that use BoringSSL would reject that.
authority() {
    key=$1 present='' known='' added=''
    shift
    public=$(ssl pkey -in "$key" -pubout)
    for file in "$work"/trusted.*; do
        [ -e "$file" ] || continue
        [ "$(ssl x509 -in "$file" -noout -pubkey)" = "$public" ] || continue
        present=$file known=$(ssl x509 -in "$file" -noout -text | sed -n 's/^ *DNS://p')
    done
    for name; do
        # shellcheck disable=SC2086
        is_address "$name" || printf '%s\n' $known $added | grep -qxF -- "$name" || added="$added $name"
    done
    if [ -z "$added" ]; then
        cat "$present"
        return
    fi
    # shellcheck disable=SC2086
    printf '%s\n' basicConstraints=critical,CA:TRUE,pathlen:0 keyUsage=critical,keyCertSign \
        extendedKeyUsage=serverAuth subjectKeyIdentifier=hash \
        "nameConstraints=critical$(printf ',permitted;DNS:%s' $known $added)" >"$work/extensions"
    # The key and the subject stay the same, so all certificates remain valid.
    id=$(echo "$public" | openssl dgst -sha256 -r | cut -c 1-12)
    sign "$key" "Downpour authority $id" 36500 -signkey "$key"
    [ -z "$known" ] || echo "install: warning: tls/cluster-ca.pem now also covers$added. Give the" \
        "new file to back ends and browsers, or they reject those names" >&2
}

# trust NAME...: writes tls/cluster-ca.pem, and leaves the certificate that signs in $work/signer.
trust() {
    [ ! -e tls/cluster-ca.pem ] ||
        awk -v to="$work/trusted." '/BEGIN CERTIFICATE/ { n++ } n { print >(to n) }' tls/cluster-ca.pem
    authority authority/key.pem "$@" >"$work/signer"
    cp "$work/signer" "$work/new"
    for other in authority/next-key.pem authority/previous-key.pem; do
        [ ! -e $other ] || cmp -s $other authority/key.pem || authority $other "$@" >>"$work/new"
    done
    # Those of other makers stay.
    for file in "$work"/trusted.*; do
        [ ! -e "$file" ] || cmp -s "$file" "$work/signer" ||
            ssl x509 -in "$file" -noout -subject | grep -q 'Downpour authority' ||
            cat "$file" >>"$work/new"
    done
    chmod 644 "$work/new"
    cmp -s "$work/new" tls/cluster-ca.pem || replace "$work/new" tls/cluster-ca.pem
}

replace() { sync "$1" && mv -f "$1" "$2"; }

# issue HOST NAME...: leaves the host a certificate for all these names, with over a year to go.
# Apple's systems reject one that lasts over 825 days, counting both ends.
issue() {
    pem=authority/hosts/$1.pem later=$(($(date +%s) + 365 * 86400)) names='' is_good=true
    for name; do
        if is_address "$name"; then kind=IP check=-verify_ip; else kind=DNS check=-verify_hostname; fi
        names=$names,$kind:$name
        openssl verify -CAfile "$work/signer" -attime "$later" "$check" "$name" "$pem" \
            >/dev/null 2>&1 || is_good=false
    done
    if "$is_good" && ! openssl x509 -in "$pem" -checkend $((825 * 86400)) >/dev/null; then return; fi
    printf '%s\n' basicConstraints=critical,CA:FALSE keyUsage=critical,digitalSignature \
        extendedKeyUsage=serverAuth authorityKeyIdentifier=keyid "subjectAltName=${names#,}" \
        >"$work/extensions"
    new_key "$work/key"
    sign "$work/key" "Downpour node" 824 -CA "$work/signer" -CAkey authority/key.pem >"$work/new"
    cat "$work/key" >>"$work/new"
    [ ! -e "$pem" ] || echo "$1 has a new certificate, which its node uses after a reload or a restart"
    replace "$work/new" "$pem"
}

command -v openssl >/dev/null || fail 69 "install openssl on this machine first"
folder=$1
shift
CDPATH='' cd -- "$folder"
# Loopback is for tunnels.
aliases="localhost 127.0.0.1 $([ ! -e authority/aliases ] || sed 's/#.*//' authority/aliases | tr -d '\r')"
set -f
for name in "$@" $aliases; do
    case $name in [.-]* | *[!A-Za-z0-9.:_-]*) fail 65 "'$name' is not a host's name or address" ;; esac
done
set +f
[ -e authority/key.pem ] || [ ! -e tls/cluster-ca.pem ] ||
    fail 78 "$folder/authority/key.pem is missing; restore it from a copy of this folder"
mkdir -p authority/hosts tls
rm -rf authority/work.*
work=$(mktemp -d authority/work.XXXXXX)
trap 'rm -rf "$work"' EXIT
for key in authority/key.pem ${ADDS_AUTHORITY:+authority/next-key.pem}; do
    [ -e "$key" ] || { new_key "$work/key" && replace "$work/key" "$key"; }
done
# shellcheck disable=SC2086
trust "$@" $aliases
# shellcheck disable=SC2086
for host; do issue "$host" $aliases; done
