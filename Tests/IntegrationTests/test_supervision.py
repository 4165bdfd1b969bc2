"""What a node, the shop and the install script owe to systemd and to a container engine."""

import json
import os
import re
import signal
import socket
import subprocess

import pytest

from front import DEPLOY
from machines import PATH, SSH, write_script
from market import TOKEN_KEY, Market
from node import BINARY, clean_environment, downpour, eventually
from sandbox import Sandbox, needs_root, run
from store_fixtures import make_certificates
from test_deploy_files import STORE, init


@pytest.fixture
def first_process():
    """Starts a command as process 1. Returns a function that signals it and returns its status."""
    started = []

    def start(*arguments, env=None):
        parent = subprocess.Popen(
            ["unshare", "--pid", "--fork", "--mount-proc", "--kill-child", BINARY,
             *map(str, arguments)], env=clean_environment(env), stdin=subprocess.DEVNULL)
        started.append(parent)

        def end(number):
            child = run("ps", "-o", "pid=", "--ppid", parent.pid).stdout
            os.kill(int(child), number)
            return parent.wait(60)

        return end

    yield start
    for parent in started:
        parent.kill()
        parent.wait()


@needs_root
@pytest.mark.parametrize(("command", "number"), [
    ("node", signal.SIGTERM), ("node", signal.SIGINT), ("cluster status", signal.SIGTERM)])
def test_a_signal_ends_process_1_while_it_reads_its_settings(
    first_process, directory, command, number
):
    pipe = directory / "token"
    os.mkfifo(pipe)
    end = first_process(*command.split(), env={"DOWNPOUR_ADMIN_TOKEN_FILE": str(pipe)})
    with open(eventually(lambda: os.open(pipe, os.O_WRONLY | os.O_NONBLOCK)), "wb"):
        assert end(number) == 128 + number


@needs_root
def test_a_signal_ends_the_shop_as_process_1_while_it_waits_for_its_database(first_process):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        silent.settimeout(60)
        end = first_process("market", "serve", env={
            "DOWNPOUR_TOKEN_KEY": TOKEN_KEY,
            "DOWNPOUR_MARKET_DATABASE_URL": f"mysql://a:b@127.0.0.1:{silent.getsockname()[1]}/c"})
        with silent.accept()[0]:
            assert end(signal.SIGTERM) == 143


@needs_root
def test_a_node_that_serves_as_process_1_stops_cleanly(first_process, make_node):
    node = make_node("--cores", "1")
    node.directory.mkdir()
    end = first_process("node", *node.options)
    assert eventually(lambda: json.loads(node.ready_path.read_text()))["pid"] == 1
    assert end(signal.SIGTERM) == 0


def as_journal(path):
    """The variable with which systemd says that this file is the journal."""
    path.parent.mkdir(parents=True, exist_ok=True)
    path.touch()
    return {"JOURNAL_STREAM": f"{path.stat().st_dev}:{path.stat().st_ino}"}


def test_a_node_gives_the_journal_its_levels(make_node):
    node = make_node("--cores", "1", "--log-format", "json")
    # An unknown variable causes a warning.
    node.env = as_journal(node.log_path) | {"DOWNPOUR_ACCEPT_LOSS": "true"}
    assert node.start().stop() == 0
    levels = {(line[:3], json.loads(line[3:])["level"]) for line in node.log().splitlines()}
    assert levels - {("<5>", "notice")} == {("<4>", "warning"), ("<6>", "info")}

    # The variable is inherited, and stderr leads elsewhere.
    node.env = as_journal(node.directory / "journal")
    node.log_path.write_text("")
    assert node.start().stop() == 0
    assert all(json.loads(line) for line in node.log().splitlines())

    node.env = as_journal(node.log_path) | {"DOWNPOUR_DRAIN_TIME": "1s", "DOWNPOUR_SHARDS": "x"}
    node.log_path.write_text("")
    assert node.launch().wait() == 78
    assert [line[:3] for line in node.log().splitlines()] == ["<3>", "<4>"]


@pytest.mark.parametrize("is_abstract", [False, True])
def test_the_shop_tells_systemd_once_it_listens(shared, directory, request, is_abstract):
    assert "\nType=notify\n" in (DEPLOY / "downpour-market.service").read_text()
    market = Market(directory, shared)
    request.addfinalizer(market.kill)
    with socket.create_server(("127.0.0.1", 0)) as free:
        market.port = free.getsockname()[1]
    name = ("@" if is_abstract else "") + str(directory / "notify")
    market.variables |= as_journal(market.log_path) | {"NOTIFY_SOCKET": name}
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(name.replace("@", "\0"))
        manager.settimeout(60)
        market.launch()
        assert manager.recv(100) == b"READY=1"
    assert market.guest.get("/readyz")["status"] == "ready"
    lines = market.log_path.read_text().splitlines()
    assert {re.sub(r"\S+ (\w+) market:.*", r"\1", line[3:]) + line[:3] for line in lines} == {
        "warning<4>", "info<6>"}


@pytest.mark.parametrize(("setting", "value"), [
    ("database_url", "mysql://a:hunter2@127.0.0.1:1/c?ca={}"),
    ("edge_ca", "{}"),
    ("cache_url", "rediss://127.0.0.1:1?ca={}"),
    ("comments_url", "mongodb://127.0.0.1:1/c?tls=true&tlsCAFile={}"),
])
def test_the_shop_names_a_file_that_it_cannot_read(shared, directory, setting, value):
    closed = directory / "ca.pem"
    closed.touch(0)
    market = Market(directory, shared, **{setting: value.format(closed)})
    result = downpour("market", "serve", "--http", "127.0.0.1:0", env=market.environment())
    assert result.returncode == 78 and "hunter2" not in result.stderr
    assert f"DOWNPOUR_MARKET_{setting.upper()} " in result.stderr
    assert str(closed) in result.stderr and "Permission denied" in result.stderr


@needs_root
def test_a_directory_outside_the_unit_is_named_with_its_remedy(make_node, shared, directory):
    disk = directory / "disk"
    disk.mkdir()
    with Sandbox() as unit:
        unit.run("mount", "--bind", "-o", "ro", disk, disk)

        def fails(*arguments, env=None):
            result = unit.run(BINARY, *arguments, env=env, check=False, timeout=60)
            assert result.returncode == 78, result.stderr
            return result.stderr

        node = make_node("--cores", "1")
        node.directory.mkdir()
        options = node.options
        said = fails("node", *options, "--data", disk / "n1")
        assert "systemctl edit downpour@test-1" in said and f"ReadWritePaths={disk}/n1 " in said
        store = {"DOWNPOUR_STORE_URL": f"sqlite:{disk}/store.sqlite"}
        assert f"ReadWritePaths={disk} " in fails("node", *options, env=store)
        market = Market(directory, shared, database_url=f"sqlite:{disk}/market.sqlite")
        assert "/var/lib/downpour-market" in fails("market", "serve", env=market.environment())


def test_needrestart_leaves_our_units_alone():
    script = """our %nrconf; do $ARGV[0]; shift; die $@ if $@;
        for my $unit (@ARGV) { print map { $unit =~ /$_/ ? "$unit=$nrconf{override_rc}{$_} " : () }
            keys %{$nrconf{override_rc}} }"""
    ours = [path.name.replace("@", "@n1") for path in DEPLOY.glob("*.service")]
    said = run("perl", "-e", script, DEPLOY / "needrestart.conf", "nginx.service", *ours).stdout
    assert said.split() == [f"{unit}=0" for unit in ours] and len(ours) == 3


@pytest.mark.long
@needs_root
def test_install_sets_deleted_files_aside_and_lets_the_shop_read_certificates(directory):
    tls, live, etc = make_certificates(directory), directory / "live", directory / "etc/downpour"
    assert init(live, store=f"{STORE}?ca={tls.ca}&cert={tls.cert}&key={tls.key}").returncode == 0
    write_script(directory / "bin/ssh", SSH + 'exec sh -c "$3"\n')
    write_script(directory / "bin/systemctl", "#!/bin/sh\n")
    (directory / "bin/downpour").symlink_to(BINARY)
    run("cp", "-a", "/etc", directory)
    run("rm", "-rf", etc)
    with Sandbox() as machine:
        machine.run("mount", "--bind", etc.parent, "/etc")
        machine.run("groupadd", "-f", "downpour", env={"PATH": PATH})

        def install(*names):
            logins = [f"{name}=root@machine" for name in names]
            result = machine.run(live / "install", *logins, env={"PATH": f"{directory}/bin:{PATH}"})
            return result.stdout + result.stderr

        def stranger_reads(name):
            return not machine.run("setpriv", "--reuid=61234", "--regid=61234", "--clear-groups",
                                   "cat", f"/etc/downpour/{name}", check=False).returncode

        for name in ("n1.env", "n2.env"):
            (live / name).write_text("DOWNPOUR_CORES=1\n")
        (live / "tls/spare key.pem").write_text(tls.cert.read_text() + tls.key.read_text())
        run("install", "-D", "-m", "644", tls.key, etc / "tls/by-hand.key")
        (etc / "tls").chmod(0o750)
        install("n1", "n2")
        names = [str(path.relative_to(etc)) for path in etc.rglob("*") if path.is_file()]
        assert set(filter(stranger_reads, names)) == {
            "topology.yaml", "tls/cluster-ca.pem", "tls/store-ca.pem", "tls/store-cert.pem"}

        for name in ("n2.env", "tls/spare key.pem", "tls/store-ca.pem"):
            (live / name).unlink()
        said = install("n2")
        assert "/etc/downpour/n2.env~" in said
        assert "keeps /etc/downpour/tls/store-ca.pem" in said
        # The two nodes have different hosts, so the second one has replaced the first one's files.
        assert {path.name for path in etc.rglob("*~")} == {
            "n2.env~", "spare key.pem~", "node.pem~", "secrets.env~"}
        assert (etc / "n1.env").exists() and not (etc / "n2.env").exists()
        assert "aside" not in install("n1", "n2")

        (etc / "n2.env").write_text("# By hand.\n")
        assert "/etc/downpour/n2.env stays in force" in install("n2")
        assert (etc / "n2.env").exists()

        # Without its DOWNPOUR_DATA, a node would start on an empty directory.
        data = directory / "data"
        run("install", "-D", "/dev/null", data / "journal")
        (live / "n1.env").write_text(f"DOWNPOUR_DATA='{data}/'\n")
        assert "warning" not in install("n1")
        (live / "n1.env").unlink()
        for _ in range(2):
            said = install("n1")
            assert f"Put DOWNPOUR_DATA={data} into n1.env" in said and said.count("warning") == 1
        (live / "n1.env").write_text("DOWNPOUR_CORES=1\n")
        assert f"n1 has data in {data}, but will start in /var/lib/downpour/n1." in install("n1")
