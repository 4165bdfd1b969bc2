# shellcheck shell=bash disable=SC2154
# Sourced by Tests/run: installs the programs and Python packages that the tests need.

tests=$root/Tests/IntegrationTests
venv=$root/.build-venv

# The pinned packages need Python 3.11.
need_python() {
    python3 -c 'import sys; sys.exit(sys.version_info < (3, 11))' 2>/dev/null && return
    echo "The tests need Python 3.11 or later as python3; this machine has" \
        "$(python3 --version 2>/dev/null || echo none). Run them on Debian 12, Ubuntu 24.04 or later." >&2
    exit 69
}

# debian_packages SET...: asks dpkg again only after a change to its packages or to our sets, and
# shows the output of apt only if it fails.
debian_packages() {
    local IFS=- status=0
    local stamp="$root/.build/installed-$*${CI:+-ci}" script=$root/topology/install-packages
    ((install)) || return 0
    if [[ $stamp -nt $script && $stamp -nt /var/lib/dpkg/status ]]; then return 0; fi
    mkdir -p "$root/.build"
    "$script" "$@" 2>&1 | tee "$stamp.log" | sed -un '/^Installing \|^This system has no /p' ||
        status=$?
    if ((status)); then tail -n 30 "$stamp.log" >&2; else touch "$stamp"; fi
    return "$status"
}

# from_conda FOLDER FILE PACKAGE...: installs from conda-forge, unless the folder has that file.
# The caller deals with a file that is still missing.
from_conda() {
    if [[ ! -e $1/$2 ]] && ((install)) && command -v micromamba >/dev/null; then
        micromamba create --yes --quiet --prefix "$1" --channel conda-forge "${@:3}" || rm -rf "$1"
    fi
}

# A Kubernetes of one machine, for Tests/kubelet. Debian's packages are only unpacked, because they
# would install a service, and conflict with Docker's own.
kubernetes_tools() {
    local home=$root/.build/kubernetes package
    from_conda "$home" bin/kubelet kubernetes-{node,server,client} coredns
    [[ -e $home/bin/kubelet && ! -d $home/debian ]] && ((install)) || return 0
    rm -rf "$home/unpacking"
    mkdir "$home/unpacking"
    (cd "$home/unpacking" && apt-get -qq download containerd runc containernetworking-plugins busybox-static)
    for package in "$home"/unpacking/*.deb; do
        dpkg-deb --extract "$package" "$home/unpacking"
        rm "$package"
    done
    mv "$home/unpacking" "$home/debian"
}

# python_environment LIST: installs a list of packages in a virtual environment of our own, which is
# made again when either list changes.
python_environment() {
    if ! cmp -s <(cat "$tests"/requirements*.txt) "$venv/lists"; then
        rm -rf "$venv"
        python3 -m venv "$venv"
        cat "$tests"/requirements*.txt >"$venv/lists"
    fi
    [[ ! -e $venv/$1.installed ]] || return 0
    # Alipay's SDK has over 30,000 modules, and the tests import few of them.
    "$venv/bin/pip" install --quiet --disable-pip-version-check --no-compile -r "$tests/$1"
    touch "$venv/$1.installed"
}

packages() {
    local sets=(journeys) requirements=requirements-journeys.txt
    if ! wants format journeys; then sets=(unit); fi
    if ((long)) || wants integration oceanbase; then sets=(test bench) requirements=requirements.txt; fi
    if ((long)); then sets+=(install package package-test); fi
    if ((long)) && wants integration databases packages; then
        sets+=(stream)
        # The tests look in these folders, unless a variable names the program.
        if [[ -z ${DOWNPOUR_TEST_MEDIAMTX:-} ]]; then
            from_conda "$root/.build/mediamtx-1.17" bin/mediamtx 'mediamtx=1.17'
        fi
    fi
    debian_packages "${sets[@]}"
    if wants integration && [[ -z ${DOWNPOUR_TEST_JDK8:-} ]]; then
        from_conda "$root/.build/jdk-8" bin/javac 'openjdk=8'
    fi
    if wants integration kubernetes; then from_conda "$root/.build/helm" bin/helm 'kubernetes-helm=4'; fi
    if wants kubernetes; then kubernetes_tools; fi
    if wants format journeys integration databases packages kubernetes oceanbase; then
        python_environment "$requirements"
    fi
}
