"""A QEMU guest with Debian's kernel, systemd and docker.io, and without a network interface.

It cannot pull images. One image of Debian's MariaDB, Redis and nginx takes the place of the three
public ones, and does what their documentation says for the variables that our files use.
"""

import os
import platform
import subprocess
import time
from pathlib import Path

from debian_roots import root_with
from machines import write_script
from remote_shell import AGENT, RemoteShell
from sandbox import Sandbox, run
from servers import MissingTool, program

PACKAGES = """
linux-image-cloud-amd64 systemd systemd-sysv dbus udev docker.io apparmor curl openssl tzdata
"""
SERVER_PACKAGES = "mariadb-server redis-server nginx"
PATIENCE_SECONDS = 1800

AGENT_UNIT = """
[Unit]
After=docker.service
[Service]
ExecStart=/bin/bash -c 'exec bash /agent <>/dev/virtio-ports/agent >&0'
"""

ENTRY_POINT = r"""#!/bin/sh
set -eu
case $1 in -*) ;; *) exec "$@" ;; esac
if [ ! -d /var/lib/mysql/mysql ]; then
    chown mysql: /var/lib/mysql
    mariadb-install-db --no-defaults --user=mysql --datadir=/var/lib/mysql --skip-test-db \
        --skip-name-resolve
    if [ -n "${MARIADB_MASTER_HOST:-}" ]; then
        echo "CHANGE MASTER TO master_host='$MARIADB_MASTER_HOST',
            master_user='$MARIADB_REPLICATION_USER',
            master_password='$MARIADB_REPLICATION_PASSWORD';
            START SLAVE;"
    else
        echo "CREATE DATABASE $MARIADB_DATABASE;
            GRANT ALL ON $MARIADB_DATABASE.* TO $MARIADB_USER IDENTIFIED BY '$MARIADB_PASSWORD';
            GRANT REPLICATION SLAVE ON *.* TO $MARIADB_REPLICATION_USER
                IDENTIFIED BY '$MARIADB_REPLICATION_PASSWORD';"
    fi >/tmp/first-start.sql
    (
        until mariadb -e 'SELECT 1' >/dev/null 2>&1; do sleep 1; done
        mariadb </tmp/first-start.sql && touch /var/lib/mysql/initialised
    ) &
fi
install -d -o mysql /run/mysqld
exec mariadbd --no-defaults --user=mysql --datadir=/var/lib/mysql --skip-name-resolve "$@"
"""
HEALTH_CHECK = """#!/bin/sh
[ -e /var/lib/mysql/initialised ] && mariadb -e 'SELECT 1'
"""


def pack_servers(archive: Path, scratch: Path) -> None:
    write_script(scratch / "entry-point", ENTRY_POINT)
    write_script(scratch / "healthcheck.sh", HEALTH_CHECK)
    # Emulation makes each megabyte count.
    unused = ["usr/bin/aria_*", "usr/bin/myisam*", "usr/bin/mariadb-[abcdpstuw]*",
              "var/lib/mysql/*", "var/lib/dpkg", "usr/share/doc", "usr/share/locale",
              "usr/share/man", "usr/share/perl", "usr/lib/*/perl", "usr/lib/*/gconv", "dev/*"]
    run("tar", "--numeric-owner", "-cf", archive, *(f"--exclude=./{path}" for path in unused),
        "--transform=s,^healthcheck,usr/local/bin/&,",
        "-C", root_with(SERVER_PACKAGES), ".", "-C", scratch, "entry-point", "healthcheck.sh")


class DockerGuest:
    """Its disk has the files of `directory`/files, which the caller fills before `start`."""

    def __init__(self, directory: Path) -> None:
        if platform.machine() != "x86_64" or platform.freedesktop_os_release()["ID"] != "debian":
            raise MissingTool("the guest is made only on Debian for amd64")
        self.qemu = program("qemu-system-x86_64")
        self.directory, self.files = directory, directory / "files"
        self.disk, self.console = directory / "disk", directory / "console.log"
        self.root = root_with(PACKAGES)
        self.files.mkdir(parents=True)

    def make_disk(self) -> None:
        write_script(self.files / "agent", AGENT)
        units = self.files / "etc/systemd/system"
        (units / "multi-user.target.wants").mkdir(parents=True)
        (units / "agent.service").write_text(AGENT_UNIT)
        (units / "multi-user.target.wants/agent.service").symlink_to("../agent.service")
        for unit in ("timers.target", "e2scrub_reap.service"):
            (units / unit).symlink_to("/dev/null")
        (self.files / "etc/hosts").write_text("127.0.0.1 localhost\n")
        (self.files / "etc/resolv.conf").touch()
        merged = self.directory / "merged"
        merged.mkdir()
        with Sandbox() as sandbox:
            sandbox.run("mount", "-t", "overlay", "overlay", merged,
                        "-o", f"lowerdir={self.files}:{self.root}")
            sandbox.run(program("mke2fs"), "-q", "-t", "ext4", "-d", merged, self.disk, "16G")

    def start(self, processors: int) -> None:
        """With one emulated processor, the guest's clock counts its instructions.

        Its health checks and leases then see an idle machine, however slow the emulation is.
        Linux does not boot in that mode with more processors.
        """
        self.make_disk()
        processor = ["-smp", str(processors)]
        # Some hosts offer a KVM without the processor's support, on which Debian's kernel hangs.
        flags = set(Path("/proc/cpuinfo").read_text().split())
        if os.access("/dev/kvm", os.W_OK) and flags & {"vmx", "svm"}:
            processor += ["-accel", "kvm", "-cpu", "host"]
        elif processors == 1:
            processor += ["-icount", "shift=0"]
        self.process = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", self.qemu, *processor, "-m", "4G",
             "-nodefaults", "-nic", "none", "-display", "none", "-no-reboot",
             "-kernel", self.root / "vmlinuz", "-initrd", self.root / "initrd.img",
             "-append", "root=/dev/vda rw console=ttyS0 quiet panic=-1 mitigations=off "
                        f"systemd.default_timeout_start_sec={PATIENCE_SECONDS}",
             "-drive", f"file={self.disk},format=raw,if=virtio,cache=unsafe",
             "-device", "virtio-rng", "-serial", f"file:{self.console}", "-device", "virtio-serial",
             "-chardev", "stdio,id=agent", "-device", "virtserialport,chardev=agent,name=agent"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        try:
            self.shell = RemoteShell(self.process, PATIENCE_SECONDS)
        except (EOFError, TimeoutError) as problem:
            raise AssertionError(self.console.read_text(errors="replace")[-4000:]) from problem

    def close(self) -> None:
        if hasattr(self, "process"):
            self.process.kill()
            self.process.communicate()

    def add_servers(self) -> None:
        """Call it before `start`, and `stand_in_for` afterwards."""
        pack_servers(self.files / "servers.tar", self.directory)

    def stand_in_for(self, images: list[str]) -> None:
        self.output("docker import --change 'ENTRYPOINT [\"/entry-point\"]' "
                    "--change 'WORKDIR /data' /servers.tar servers")
        for image in images:
            self.output(f"docker tag servers {image}")

    def run(self, command: str) -> tuple[int, str, str]:
        print(f"{time.strftime('%X')} $ {command}", flush=True)
        return self.shell.run(command)

    def output(self, command: str) -> str:
        status, out, errors = self.run(command)
        assert status == 0, f"$ {command}\n{out}{errors}{self.logs()}"
        return out

    def logs(self) -> str:
        return self.run("""
            docker ps --all --format '{{.Names}} {{.Status}}' | while read -r name state; do
                echo "$name: $state"
                docker logs "$name" 2>&1 | grep -v '"level":"info"' | tail -n 8
            done""")[1]
