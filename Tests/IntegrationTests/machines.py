"""Machines with Downpour's package, each made of namespaces, and a shell that has SSH to them.

A machine has its own network, processes, /etc, /run, /var/lib and /var/log. `ssh` and `systemctl`
are stand-ins: the first enters the namespaces, and the second runs the shipped unit's commands
with its settings and as its user.
"""

import shlex
import subprocess
import sys
from pathlib import Path

from node import BINARY, DEFAULTS, ROOT, clean_environment
from sandbox import Sandbox
from test_manual import Shell
from test_namespaces import inside, ip

PATH = "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

# The arguments are the machine's folder, the executable and the repository.
BOOT = """
mount -t tmpfs tmpfs /run
cp -a /etc /run/etc
mount --bind /run/etc /etc
mkdir -p "$1/lib/nginx" "$1/log/nginx"
touch "$1/bin/downpour"
mount --bind "$2" "$1/bin/downpour"
cp "$3/topology/deploy/downpour@.service" /run/downpour.service
mount --bind "$1/lib" /var/lib
mount --bind "$1/log" /var/log
mount --rbind "$1/bin" /usr/local/bin
sh "$3/topology/packaging/debian/postinst" configure
"""

SYSTEMCTL = r"""#!/bin/bash
set -eu
unit=${*: -1}
name=${unit#downpour@}
values() {
    sed -n "s/^$1=//p" /run/downpour.service |
        sed "s|%i|$name|g; s|%S|/var/lib|g; s|%t|/run|g; s|\\$\\$|$|g"
}
is_running() { [[ -s /run/$unit.pid ]] && grep -qs . "/proc/$(</run/"$unit".pid)/cmdline"; }
stop() {
    ! is_running || kill "$(</run/"$unit".pid)"
    while is_running; do sleep 0.1; done
}
# Like sshd, it passes none of the caller's files on.
for descriptor in {3..30}; do eval "exec $descriptor<&-"; done
case $* in
"is-active --quiet "*) is_running ;;
"show --value --property MainPID "*) if is_running; then cat "/run/$unit.pid"; else echo 0; fi ;;
"show --value --property ActiveState "*) if is_running; then echo active; else echo inactive; fi ;;
"--quiet enable downpour@"* | "--quiet disable downpour@"*) ;;
"reload downpour@"*) kill -HUP "$(</run/"$unit".pid)" ;;
"stop downpour@"*) stop ;;
"restart downpour@"*)
    stop
    rm -rf "/run/$(values RuntimeDirectory)"
    user=$(values User) group=$(values Group)
    install -d -o "$user" -g "$group" "/var/lib/$(values StateDirectory)" \
        "/run/$(values RuntimeDirectory)"
    set -a
    eval "$(values Environment)"
    for file in $(values EnvironmentFile); do
        if [[ $file != -* || -e ${file#-} ]]; then source "${file#-}"; fi
    done
    cd /
    setsid setpriv --reuid "$user" --regid "$group" --clear-groups $(values ExecStart) \
        </dev/null &>>/var/log/node.log &
    MAINPID=$!
    echo "$MAINPID" >"/run/$unit.pid"
    eval "$(values ExecStartPost)"
    ;;
"reload-or-restart nginx")
    if [[ -s /run/nginx.pid ]]; then nginx -s reload; else nginx; fi </dev/null &>>/var/log/node.log
    ;;
*) echo "systemctl: no stand-in for: $*" >&2; exit 1 ;;
esac
"""

# The start of a stand-in for ssh. It leaves the login in $2, and the command in $3.
SSH = '#!/bin/sh\nwhile [ "$1" != -- ]; do shift; done\n'


def write_script(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(0o755)


class Machine(Sandbox):
    def __init__(self, directory, network, name, address):
        if name not in network.space:
            network.add(name, int(address.rpartition(".")[2]))
        ip("-n", network.space[name], "addr", "add", f"{address}/24", "dev", "eth0")
        with inside(network.space[name]):
            super().__init__(own_network=False)
        self.directory, self.address = directory / name, address

    def boot(self):
        write_script(self.directory / "bin/systemctl", SYSTEMCTL)
        self.run("sh", "-ec", BOOT, "boot", self.directory, BINARY, ROOT, env={"PATH": PATH})
        return self

    def log(self):
        files = [*self.directory.glob("log/node.log"), *self.directory.glob("log/nginx/error.log")]
        lines = [line for file in files for line in file.read_text().splitlines(keepends=True)]
        notable = [line for line in lines if '"level":"info"' not in line]
        return f"\n{self.directory.name}:\n" + "".join(notable[-10:])


class OperatorShell(Shell):
    """A bash in the network's hub. Commands run as they are written."""

    patience_seconds = 300

    def __init__(self, directory, network, machines):
        self.directory, self.machines = directory, machines
        settings = shlex.join(f"{name}={value}" for name, value in DEFAULTS.items())
        logins = "".join(
            f'root@{one.address}) exec {shlex.join(one.enter)} env -i PATH={PATH} {settings}'
            ' sh -c "$3" ;;\n'
            for one in machines
        )
        write_script(directory / "bin/ssh", f"{SSH}case $2 in\n{logins}esac\nexit 255\n")
        (directory / "bin/downpour").symlink_to(BINARY)
        path = f"{directory}/bin:{Path(sys.executable).parent}:{PATH}"
        with inside(network.hub):
            self.process = subprocess.Popen(
                ["bash", "--norc"],
                stdin=subprocess.PIPE,
                text=True,
                cwd=directory,
                env=clean_environment({"PATH": path, "no_proxy": "*", "CURL_HOME": str(directory)}),
                start_new_session=True,
            )

    def local(self, text):
        return text

    def logs(self):
        return "".join(machine.log() for machine in self.machines)
