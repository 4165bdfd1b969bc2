"""Installs from a clone, builds the packages, and runs each where there is no Swift.

The clone has the last commit, not the working tree. It is built, unless DOWNPOUR_BINARY was linked
with --static-swift-stdlib. debootstrap and apt download from their default mirror.
"""

import json
import os
import re
import shlex
import shutil
import tarfile
import tempfile
from pathlib import Path

import pytest

from debian_roots import SYSTEM_PATH, bare_root
from node import BINARY, ROOT, eventually
from sandbox import Sandbox, needs_root, run
from servers import MariaDB

pytestmark = [pytest.mark.long, needs_root]

SMALL_DEMO = "demo --users 20000 --packets 5000 --json"


def needs_swift(executable):
    return "libswiftCore" in run("objdump", "-p", executable).stdout


@pytest.fixture(scope="module")
def home():
    path = Path(tempfile.mkdtemp(prefix="dp-", dir="/var/tmp"))
    path.chmod(0o755)
    yield path
    shutil.rmtree(path, ignore_errors=True)


@pytest.fixture(scope="module")
def installed(home):
    """The executable that topology/install has built in a clone and installed."""
    run("git", "clone", "--quiet", f"file://{ROOT}", home / "clone")
    given = {} if needs_swift(BINARY) else {"DOWNPOUR_BINARY": str(BINARY)}
    run(home / "clone/topology/install", "--no-apt", "--prefix", home / "my prefix", env=given,
        timeout=3600)
    return home / "my prefix/bin/downpour"


@pytest.fixture(scope="module")
def packages(home, installed):
    """The files that topology/package prints, by their suffix."""
    built = home / "clone/.build-production/release/downpour"
    printed = run(ROOT / "topology/package", "--no-apt", "--out", home / "dist", timeout=1800,
                  env={"DOWNPOUR_BINARY": str(built if built.exists() else BINARY)}).stdout
    found = {re.search(r"[._]([a-z.]+)$", line)[1]: Path(line) for line in printed.splitlines()}
    assert set(found) == {"deb", "all.deb", "tar.xz", "oci.tar", "docker.tar.gz"}
    return found


class Debian:
    """A copy of the bare root. Only commands that say so can reach the network."""

    def __init__(self, path):
        self.path = path

    def shell(self, script, online=False, check=True):
        with Sandbox(own_network=not online) as sandbox:
            sandbox.run("mount", "-t", "proc", "proc", self.path / "proc")
            proxy = [f"http_proxy={os.environ.get('http_proxy', '')}"] if online else []
            return sandbox.run(
                "chroot", self.path, "/usr/bin/env", "-i", f"PATH={SYSTEM_PATH}", *proxy,
                "DEBIAN_FRONTEND=noninteractive", "bash", "-ec", script, check=check)

    def install(self, deb):
        shutil.copy(deb, self.path / "downpour.deb")
        self.shell("apt-get update; apt-get install -y /downpour.deb", online=True)


@pytest.fixture
def debian(directory):
    run("cp", "-a", bare_root(), directory / "root")
    return Debian(directory / "root")


def assert_demo_passed(result):
    report = json.loads(result.stdout)
    assert report["audit"]["clean"] is True, report


def test_a_clone_installs_onto_the_path_and_uninstalls(home, installed, directory):
    assert not needs_swift(installed)
    assert run("git", "-C", home / "clone", "status", "--porcelain").stdout == ""
    install = [home / "clone/topology/install", "--no-apt"]
    given = {"DOWNPOUR_BINARY": str(installed), "PATH": SYSTEM_PATH}
    with Sandbox() as sandbox:
        sandbox.run("mount", "--bind", directory, "/usr/local")
        sandbox.run(*install, env=given)
        assert_demo_passed(sandbox.run("sh", "-c", f"downpour {SMALL_DEMO}", env=given))
        page = sandbox.run("man", "downpour-node", env=given).stdout
        assert "--ready-file" in page

        # Installing again removes a file that only the earlier version had, and no other.
        mine, earlier = directory / "bin/mine", directory / "bin/earlier"
        mine.touch()
        earlier.touch()
        with open(directory / "share/downpour/installed-files", "a") as manifest:
            manifest.write("bin/earlier\n")
        sandbox.run(*install, env=given)
        assert not earlier.exists()
        sandbox.run(*install, "--uninstall", env=given)
    assert [path for path in directory.rglob("*") if path.is_file()] == [mine]


def test_the_shells_complete_commands(installed):
    share = installed.parents[1] / "share"
    bash = ('source "$0"; COMP_LINE="downpour dem"; COMP_POINT=12; COMP_WORDS=(downpour dem); '
            'COMP_CWORD=1; _downpour downpour dem downpour; echo "${COMPREPLY[@]}"')
    offered = run("bash", "-c", bash, share / "bash-completion/completions/downpour")
    assert offered.stdout == "demo\n"
    fish = shlex.quote(str(share / "fish/vendor_completions.d/downpour.fish"))
    offered = run("fish", "--no-config", "-c", f"source {fish}; complete -C 'downpour rain cre'",
                  env={"PATH": f"{installed.parent}:{SYSTEM_PATH}"})
    assert offered.stdout.startswith("create")
    run("zsh", "-n", share / "zsh/site-functions/_downpour")


def test_an_executable_that_needs_swift_is_rejected(directory):
    if not needs_swift(BINARY):
        pytest.skip("DOWNPOUR_BINARY has Swift's runtime linked in")
    result = run(ROOT / "topology/package", "--no-apt", "--out", directory, check=False,
                 env={"DOWNPOUR_BINARY": str(BINARY)})
    assert result.returncode == 78 and "--static-swift-stdlib" in result.stderr


def test_the_deb_is_small(packages):
    """Swift's runtime, its Unicode data and the dependencies take about 20 MB, and 100,000 lines of
    our Swift take 3.6 MB. The limit is to catch debug information or a second executable."""
    assert packages["deb"].stat().st_size <= 34_000_000


def test_the_deb_passes_lintian_and_the_manual_has_its_own(packages):
    run("lintian", "--fail-on", "error,warning", packages["deb"])
    assert "doc/downpour/manual/index.html" in run("dpkg-deb", "-c", packages["all.deb"]).stdout


def test_the_deb_runs_the_demo_on_a_bare_debian(packages, debian):
    debian.install(packages["deb"])
    assert not list(debian.path.glob("usr/**/libswift*"))
    for jar in ("downpour-client.jar", "downpour-client-java8.jar"):
        assert (debian.path / "usr/share/downpour" / jar).stat().st_size
    assert_demo_passed(debian.shell("runuser -u nobody -- downpour demo --json"))


def test_the_deb_starts_no_node_and_never_deletes_data(packages, debian):
    # systemd does not run in a chroot. This stand-in records what the package asks of it.
    (debian.path / "run/systemd/system").mkdir(parents=True)
    (debian.path / "usr/bin/systemctl").write_text('#!/bin/sh\necho "$*" >>/systemctl.log\n')
    (debian.path / "usr/bin/systemctl").chmod(0o755)
    debian.install(packages["deb"])
    unit = (debian.path / "lib/systemd/system/downpour@.service").read_text()
    start = re.search(r"^ExecStart=(.*)", unit, re.MULTILINE)[1]
    assert "/usr/local" not in unit
    exemption = debian.path / "etc/needrestart/conf.d/downpour.conf"
    assert "override_rc" in exemption.read_text()

    def with_node(command):
        """Repeats the command until the node has started. The node is killed afterwards."""
        return debian.shell(f"""
            runuser -u downpour -- {start} --data /var/lib/downpour/n1 --insecure &>/node.log &
            timeout 60 sh -c 'until {command}; do sleep 0.1; done' || {{ cat /node.log; false; }}
            """).stdout

    with_node("downpour lock acquire kept owner-1 3600000")
    secrets = debian.path / "etc/downpour/secrets.env"
    secrets.write_text("mine")
    enabled = debian.path / "etc/systemd/system/multi-user.target.wants/downpour@n1.service"
    enabled.parent.mkdir(parents=True, exist_ok=True)
    enabled.symlink_to("/lib/systemd/system/downpour@.service")

    assert "one at a time" in debian.shell("dpkg -i /downpour.deb").stdout
    log = debian.path / "systemctl.log"
    assert set(log.read_text().splitlines()) == {"--system daemon-reload"}
    debian.shell("dpkg --remove downpour")
    assert "stop downpour@*.service" in log.read_text()
    assert enabled.is_symlink() and not (debian.path / "usr/bin/downpour").exists()
    assert "data stays" in debian.shell("dpkg --purge downpour").stdout
    assert not exemption.exists()
    assert not enabled.is_symlink() and secrets.read_text() == "mine"

    debian.shell("dpkg -i /downpour.deb")
    assert "owner-1" in with_node("downpour lock info kept")


def test_the_tarball_runs_with_what_its_readme_names(packages, debian):
    shutil.copy(packages["tar.xz"], debian.path)
    with tarfile.open(packages["tar.xz"]) as archive:
        member = next(one for one in archive if one.name.endswith("/README"))
        readme = archive.extractfile(member).read().decode()
    [unpack] = re.findall(r"^    sudo (.*)", readme, re.MULTILINE)
    debian.shell(f"apt-get update; apt-get install xz-utils -y; {unpack}", online=True)
    assert debian.shell("dpkg -l 'libhiredis*'", check=False).returncode == 1
    assert_demo_passed(debian.shell(f"downpour {SMALL_DEMO}"))


class Container:
    """The OCI archive's image, run by buildah in a sandbox."""

    def __init__(self, sandbox, archive, directory):
        self.sandbox = sandbox
        self.buildah = ["buildah", "--root", directory / "store", "--runroot", directory / "run",
                        "--storage-driver", "vfs"]
        self.name = sandbox.run(*self.buildah, "from", f"oci-archive:{archive}").stdout.strip()
        self.root = Path(sandbox.run(*self.buildah, "mount", self.name).stdout.strip())

    def command(self, *command, env=None):
        settings = [f"--env={name}={value}" for name, value in (env or {}).items()]
        return [*self.buildah, "run", "--isolation", "chroot", *settings, self.name, "--", *command]

    def run(self, *command, check=True, env=None):
        return self.sandbox.run(*self.command(*command, env=env), check=check)


@pytest.fixture
def container(packages, directory):
    with Sandbox() as sandbox:
        yield Container(sandbox, packages["oci.tar"], directory)


def docker_configuration(archive):
    with tarfile.open(archive) as files:
        [manifest] = json.load(files.extractfile("manifest.json"))
        return json.load(files.extractfile(manifest["Config"]))["config"]


def test_the_image_runs_a_node_and_its_health_check(packages, container, directory):
    image = docker_configuration(packages["docker.tar.gz"])
    kind, *check = image["Healthcheck"]["Test"]
    assert kind == "CMD" and image["User"] == "10001:10001"
    assert not (container.root / "bin").exists() and not (container.root / "usr/bin").exists()
    assert container.run(*check, check=False).returncode == 1

    # An account with ed25519 makes the client load a plugin, as MySQL's default does.
    database = MariaDB(directory / "database", 3306)
    database.launch = lambda *command: setattr(
        database, "process", container.sandbox.start(*command))
    database.start().sql("INSTALL SONAME 'auth_ed25519'; ALTER USER dp@'127.0.0.1' "
                         "IDENTIFIED VIA ed25519 USING PASSWORD('secret')")
    node = container.sandbox.start(*container.command(
        *image["Entrypoint"], *image["Cmd"],
        env={"DOWNPOUR_INSECURE": "true", "DOWNPOUR_DRAIN": "0s",
             "DOWNPOUR_STORE_URL": database.url}))
    eventually(lambda: container.run(*check, "--ready"), 60, "a ready node")
    assert container.run(*check).stdout == "alive\n"

    container.run("downpour", "timer", "set", "t", "CRON", "0 9 * * *", "ZONE", "Asia/Shanghai")
    eventually(lambda: database.number_of("SELECT COUNT(*) FROM timers") == 1, 60, "its row")

    [ready_file] = (directory / "store").rglob("ready.json")
    container.sandbox.run("sh", "-c", f"kill {json.loads(ready_file.read_text())['pid']}")
    assert node.wait(60) == 0
    assert container.run(*check, check=False).returncode == 1


def test_the_image_runs_the_demo_and_has_what_is_loaded_later(container):
    assert_demo_passed(container.run("downpour", *SMALL_DEMO.split()))
    loader = next(container.root.rglob("ld-linux*")).relative_to(container.root)
    for name in ("librdkafka.so.1", "caching_sha2_password.so"):
        library = next(container.root.rglob(name)).relative_to(container.root)
        assert "not found" not in container.run(f"/{loader}", "--list", f"/{library}").stdout
    authorities = run("openssl", "storeutl", "-noout", "-text", "-certs",
                      container.root / "etc/ssl/certs/ca-certificates.crt").stdout
    assert "ISRG Root X1" in authorities
    assert (container.root / "usr/share/zoneinfo/Asia/Shanghai").is_file()
