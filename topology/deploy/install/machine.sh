#!/bin/sh
# The part of `downpour install` that copies files and calls systemctl. It decides nothing.
#
#   machine.sh send USER@HOST FUNCTION [DIRECTORY]
#
# sends this script's directory over SSH, and runs one of its functions there, as root or with sudo.
# The file `job` has the function's variables. DIRECTORY becomes its standard input, as archives.
# Each function may be interrupted, and run again. Exit code 255: the machine did not reply.
set -eu
umask 077
etc=/etc/downpour
# Some systems leave the tarball's directory out for sudo.
PATH=$PATH:/usr/local/bin

# fail STATUS MESSAGE
fail() {
    echo "install: $2" >&2
    exit "$1"
}

# put MODE GROUP DIRECTORY FILE...: a reader never sees half a file. A replaced one stays as NAME~.
put() {
    mode=$1 group=$2 directory=$3
    shift 3
    for file; do
        target=$directory/${file##*/}
        [ ! -e "$target" ] || cmp -s "$file" "$target" || cp -p "$target" "$target~"
        install -m "$mode" -g "$group" "$file" "$directory/.new"
        sync "$directory/.new"
        mv -f "$directory/.new" "$target"
    done
}

# record RECORD DIRECTORY FILE...: notes that these files are the job's, as its last step.
record() (
    name=$1
    cd "$2"
    shift 2
    { echo "$digest" && sha256sum -- "$@"; } >.new
    mv -f .new "$name"
)

# recorded RECORD DIRECTORY: prints the digest of the job that has left the files, unless one differs.
recorded() (
    [ -e "$2/$1" ] && cd "$2" && tail -n +2 "$1" | sha256sum -c --status 2>/dev/null || exit 0
    head -n 1 "$1"
)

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

has_files() { [ -n "$(find "$1/" -mindepth 1 -maxdepth 1 ! -name lost+found 2>/dev/null)" ]; }

# set_aside NODE: renames the node's files that an earlier run has installed, and this one lacks.
set_aside() {
    record=/etc/downpour/.installed-$1
    for file in "$1.env" tls/* secrets/*; do [ ! -e "$file" ] || echo "$file"; done >installed
    [ ! -e "$record" ] || while IFS= read -r file; do
        target=/etc/downpour/$file
        if [ -e "$file" ] || [ ! -e "$target" ]; then continue; fi
        # A running node has the previous settings, and reads certificates for each connection.
        if [ "$file" != "$1.env" ] && grep -qsF -- "$file" secrets.env $etc/* $etc/secrets/*; then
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

require_package() {
    getent group downpour >/dev/null || fail 69 "install Downpour's package on that machine first"
}

# require_ours: fails if a node runs here that has neither a cluster key nor the admin token of the folder.
require_ours() {
    [ -n "$fingerprints" ] && ls /run/downpour/*/ready.json >/dev/null 2>&1 || return 0
    for name in CLUSTER_KEY ADMIN_TOKEN; do
        {
            cat "$etc/secrets/$(echo $name | tr '[:upper:]' '[:lower:]')" ||
                sed -n "s/^DOWNPOUR_$name=//p" $etc/secrets.env | tr -d "\"'"
        } 2>/dev/null | tr ',\r' '\n' | grep . >present || return 0
        while read -r secret; do
            case $fingerprints in *$(printf %s "$secret" | sha256sum | cut -c 1-32)*) return ;; esac
        done <present
    done
    fail 78 "a node with another cluster key and admin token runs on the host of $node. Is that host \
another cluster's, or this folder an old copy? To replace both secrets, change one in each run"
}

property() { systemctl show --value --property "$1" "downpour@$node"; }

survey_node() {
    require_package
    require_ours
    process=$(property MainPID) state=$(property ActiveState)
    echo "state=$state"
    echo "files=$(recorded ".files-$node" $etc)"
    echo "loaded=$(cat "$etc/.loaded-$node" 2>/dev/null)"
    if [ "$process" != 0 ] && variables=$(tr '\0' '\n' <"/proc/$process/environ"); then
        echo "settings=$(echo "$variables" | sed -n 's/^INSTALLED_SETTINGS=//p')"
        case $(readlink "/proc/$process/exe") in
        *' (deleted)') echo "executable=$(downpour --version)" ;;
        esac
    fi 2>/dev/null
    if [ -e "$data/.filling" ] || ! has_files "$data"; then return; fi
    echo "data=$(cat "$etc/.restored-$node" 2>/dev/null)"
}

# moves_data: is true, and says so, if the node's data is elsewhere than the folder says.
moves_data() {
    has_files "$1" && [ "$(realpath -m "$2")" != "$(realpath "$1")" ] || return 1
    echo "$node has data in $1, but will start in $2. Stop it and move the data, or correct DOWNPOUR_DATA"
}

# The machine's own executable judges the files before they replace any.
check_node() {
    require_package
    if problem=$(moves_data "$(data_of "$node")" "$data"); then fail 78 "$problem"; fi
    mkdir trial
    [ ! -d $etc ] || cp -RL $etc/. trial/
    for file in topology.yaml accounts.txt tls secrets; do [ ! -e $file ] || cp -R $file trial/; done
    sed "s|$etc/|$PWD/trial/|g" variables >trial/variables
    # shellcheck disable=SC1091
    if (set -a && . trial/variables && downpour node --check-config) >report 2>&1; then return; fi
    sed "s|$PWD/trial/|$etc/|g" report >&2
    fail 78 "$node would not start with the folder's files, so it keeps those that it has"
}

install_node() {
    require_package
    before=$(data_of "$node")
    install -d -m 755 $etc
    rm -f "$etc/.files-$node"
    set -- topology.yaml ./*.env
    for file in accounts.txt tls/* secrets/*; do
        [ -e "$file" ] || continue
        cmp -s "$file" "$etc/$file" || rm -f "$etc/.loaded-$node"
        set -- "$@" "$file"
    done
    put 644 root $etc topology.yaml
    put 640 downpour $etc accounts.txt
    for pem in tls/*; do [ ! -e "$pem" ] || put_tls "$pem"; done
    install -d -m 750 -g downpour $etc/secrets
    for secret in secrets/*; do [ ! -e "$secret" ] || put 640 downpour $etc/secrets "$secret"; done
    # systemd reads the settings as root. secrets.env is last: a process that has its
    # INSTALLED_SETTINGS has started with all the rest.
    [ ! -e "$node.env" ] || put 600 root $etc "$node.env"
    set_aside "$node"
    put 600 root $etc secrets.env
    record ".files-$node" $etc "$@"
    if problem=$(moves_data "$before" "$(data_of "$node")"); then
        echo "install: warning: $problem" >&2
    fi
}

note_loaded() { echo "$loaded" >"$etc/.loaded-$node"; }

reload_node() { systemctl reload "downpour@$node"; }

restart_node() {
    systemctl restart "downpour@$node" ||
        fail 1 "$node did not start; see: journalctl -u downpour@$node"
    note_loaded
}

start_node() {
    systemctl --quiet enable "downpour@$node"
    if systemctl is-active --quiet "downpour@$node"; then
        echo "$node has the files, and keeps its settings until you run: systemctl restart downpour@$node"
        return
    fi
    # This also ends a start that hangs with earlier settings.
    restart_node
    echo "$node is running"
}

retire_node() {
    systemctl --quiet disable "downpour@$node"
    systemctl stop "downpour@$node"
}

# Nothing is removed but what an interrupted run of this function has left.
fill_node() {
    require_package
    [ -e "$data/.filling" ] || ! has_files "$data" || fail 78 "$data is not empty"
    systemctl --quiet disable "downpour@$node"
    install -d -m 755 $etc
    install -d -o downpour -g downpour -m 700 "$data"
    touch "$data/.filling"
    find "$data/" -mindepth 1 -maxdepth 1 ! -name lost+found ! -name .filling -exec rm -rf {} +
    tar -C "$data" --ignore-zeros --no-same-owner -xf -
    [ -e "$data/job" ] || fail 74 "only a part of $node's data has arrived"
    rm "$data/job"
    chown -R downpour:downpour "$data/"
    echo "$restore" >"$etc/.restored-$node"
    sync -f "$data" $etc
    rm "$data/.filling"
}

require_nginx() {
    command -v nginx >/dev/null || fail 69 "install nginx on that machine first"
    [ -n "$has_certificate" ] || [ -e /etc/nginx/tls/downpour.pem ] ||
        fail 78 "nginx has no certificate yet; put edge.pem and edge.key into the folder's nginx/"
}

# require_our_list: fails if nginx's list has none of this cluster's hosts, and a node of it accepts calls.
require_our_list() {
    list=/etc/nginx/nginx-nodes.conf
    [ -e $list ] || return 0
    sed -En 's/^ *server \[?([^] ]+)\]?:([0-9]+)[ ;].*/\1 \2/p' $list | sort -u -k 1,1 >listed
    while read -r host port; do
        case ,$hosts, in *,"$host",*) return ;; esac
    done <listed
    while read -r host port; do
        # shellcheck disable=SC2016
        timeout 2 bash -c ': <"/dev/tcp/$0/$1"' "$host" "$port" 2>/dev/null || continue
        fail 78 "this nginx serves another cluster, whose node at $host is running. Take it out of \
machines.yaml. To give it to this cluster instead, delete $list there"
    done <listed
}

survey_nginx() {
    require_nginx
    require_our_list
    if systemctl is-active --quiet nginx; then echo "files=$(recorded .downpour /etc/nginx)"; fi
}

install_nginx() {
    require_nginx
    tls=/etc/nginx/tls
    [ ! -e downpour.pem ] || tls=$PWD
    sed "s|/etc/nginx/tls/downpour\.|$tls/downpour.|" nginx.conf >trial.conf
    nginx -q -t -c "$PWD/trial.conf" || fail 78 "nginx rejects the new files, and keeps its old ones"
    rm -f /etc/nginx/.downpour
    if [ -e downpour.pem ]; then
        mkdir -p /etc/nginx/tls
        put 600 root /etc/nginx/tls downpour.pem downpour.key
    fi
    put 644 root /etc/nginx nginx.conf nginx-nodes.conf
    systemctl reload-or-restart nginx
    record .downpour /etc/nginx nginx.conf nginx-nodes.conf
    echo "nginx is running"
}

send() {
    login=$1 step=$2 stream=${3:-}
    # The script is last, so nothing runs if a part is missing.
    find . -type f ! -name machine.sh ! -name archive -print0 |
        tar --null -cf archive -T - machine.sh
    set -- ssh -o ConnectTimeout=20 -o ServerAliveInterval=5 -o ServerAliveCountMax=4
    # Many surveys run at once, so none may ask for a password.
    case $step in survey_*) set -- timeout --foreground 120 "$@" -o BatchMode=yes ;; esac
    status=0
    {
        cat archive
        [ -z "$stream" ] || { tar -C "$stream" -cf - . && tar -cf - job; }
    } | "$@" -- "$login" "copy=\$(mktemp -d) && trap 'rm -rf \"\$copy\"' EXIT &&
        head -c $(wc -c <archive) >\"\$copy/archive\" &&
        tar -C \"\$copy\" --no-same-owner -xmf \"\$copy/archive\" &&
        sh \"\$copy/machine.sh\" here $step" || status=$?
    [ $status != 124 ] || status=255
    exit $status
}

[ "$1" = send ] || [ "$(id -u)" = 0 ] || exec sudo -n sh "$0" "$@"
case $1:$2 in
# The function of a run that was killed may still be at work.
here:install_* | here:fill_*) exec flock -o /run/downpour-install.lock sh "$0" locked "$2" ;;
esac
cd "$(dirname "$0")"
if [ "$1" = send ]; then send "$2" "$3" "${4:-}"; fi
node='' data='' digest='' loaded='' restore='' fingerprints='' hosts='' has_certificate=''
# shellcheck disable=SC1091
. ./job
"$2"
