"""Two nginx machines share one address with deploy/keepalived.conf, in network namespaces."""

import contextlib
import http.client
import os
import shutil
import signal
import socket
import ssl
import subprocess

import pytest

import tokens
from front import DEPLOY, PACKETS, Crowd, Load, Nginx
from node import Response, eventually
from servers import program
from test_namespaces import Cluster, inside, ip, network  # noqa: F401 (a fixture)

pytestmark = pytest.mark.long

ADDRESS = "10.99.0.10"


class Balancer(Nginx):
    """One machine, with nginx on port 443 and keepalived."""

    def __init__(self, directory, space, is_second):
        super().__init__(directory, "10.99.0", 443)
        self.space, self.keepalived = space, None
        text = (DEPLOY / "keepalived.conf").read_text()
        if is_second:
            for old, new in {"unicast_src_ip 10.0.0.8": "unicast_src_ip 10.0.0.9",
                             "        10.0.0.9\n": "        10.0.0.8\n",
                             "priority 150": "priority 100"}.items():
                assert old in text
                text = text.replace(old, new)
        (directory / "keepalived.conf").write_text(text.replace("10.0.0.", "10.99.0."))

    def text(self):
        return super().text().replace("listen 127.0.0.1:443", "listen 443")

    def start(self):
        with inside(self.space):
            return super().start()

    def start_keepalived(self):
        d = self.directory
        with inside(self.space), open(d / "keepalived.log", "ab") as log:
            self.keepalived = subprocess.Popen(
                [program("keepalived"), "--use-file", d / "keepalived.conf", "--dont-fork",
                 "--vrrp", "--log-console", "--no-syslog",
                 "--pid", d / "keepalived.pid", "--vrrp_pid", d / "vrrp.pid"],
                env={}, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def states(self):
        """The VRRP states that keepalived has entered, in order."""
        lines = (self.directory / "keepalived.log").read_text().splitlines()
        return [line.split("Entering ")[1].split()[0] for line in lines if "Entering " in line]

    def has_address(self):
        return f" {ADDRESS}/" in ip("-n", self.space, "addr", "show", "eth0").stdout

    def kill_nginx(self):
        """Kills the workers too, which would keep serving without their master."""
        master = self.process.pid
        found = subprocess.run(["ps", "-o", "pid=", "--ppid", str(master)], check=True,
                               capture_output=True, text=True)
        for pid in [master, *map(int, found.stdout.split())]:
            os.kill(pid, signal.SIGKILL)
        self.process.wait()

    def stop(self):
        if self.keepalived:
            self.keepalived.terminate()
            self.keepalived.wait(20)
            print((self.directory / "keepalived.log").read_text())
        super().stop()


class Phone(Load):
    """Grabs at the shared address. Each number is one grab with its own Idempotency-Key, and two
    numbers share a user, so only the key keeps a retry from winning another packet."""

    def __init__(self, number, space, cert):
        super().__init__(number)
        self.space, self.connection = space, None
        self.context = ssl.create_default_context(cafile=cert)

    def send(self, number):
        if not self.connection:
            with inside(self.space):
                plain = socket.create_connection((ADDRESS, 443), timeout=2)
            secure = self.context.wrap_socket(plain, server_hostname="localhost")
            self.connection = http.client.HTTPConnection("localhost")
            self.connection.sock = secure
        self.connection.request("POST", "/v1/rains/rain/grab", headers={
            **tokens.bearer(tokens.user_token(number // 2)), "Idempotency-Key": f'"g{number}"'})

    def disconnect(self):
        if self.connection:
            self.connection.close()
        self.connection = None

    def ask(self, number):
        try:
            self.send(number)
            response = Response(self.connection.getresponse())
        except (OSError, http.client.HTTPException):
            self.disconnect()
            return "again", None
        if response.status != 200:
            return response.status, None
        body = response.json()
        assert body["outcome"] == "granted", body
        return 200, (body["packet"], body["amount"])


@pytest.fixture
def site(network, directory, make_node):  # noqa: F811
    """The cluster, the balancer that has the address, and the standby."""
    directory.chmod(0o755)
    network.add("first", 8)
    network.add("second", 9)
    cluster = Cluster(directory, make_node, network).start()
    with cluster.resp("n1") as connection:
        connection.call(f"RAIN.CREATE rain AMOUNT {PACKETS * 100} COUNT {PACKETS} LIMIT 5")
    first, second = (Balancer(directory / name, network.space[name], name == "second")
                     for name in ("first", "second"))
    shutil.copy(first.cert, second.cert)
    shutil.copy(first.key, second.key)
    with contextlib.ExitStack() as stack:
        for one in (first, second):
            stack.callback(one.stop)
            one.start().start_keepalived()
            state = "MASTER" if one is first else "BACKUP"
            eventually(lambda one=one, state=state: one.states()[-1:] == [state], what=state)
        yield cluster, first, second


@pytest.mark.parametrize("fault", ["nginx is killed", "the link goes down"])
@pytest.mark.load
def test_the_standby_takes_the_address_and_no_grab_is_lost_or_doubled(site, fault):
    cluster, active, standby = site
    links = cluster.network
    unlucky, *phones = (Phone(number, links.hub, active.cert) for number in range(1, 5))
    with Crowd(phones) as users:
        assert active.has_address() and not standby.has_address()
        # One grab is certain to be applied without its client reading the reply.
        unlucky.send(2)
        assert unlucky.connection.sock.recv(12) == b"HTTP/1.1 200"
        unlucky.disconnect()

        if fault == "nginx is killed":
            active.kill_nginx()
        else:
            links.cut("first")
        eventually(lambda: standby.has_address() and not active.has_address(), what="the takeover")
        users.wait(200)
        prize = eventually(lambda: unlucky.ask(2)[1], what="the retried grab")

        if fault == "nginx is killed":
            active.start()
        else:
            links.heal("first")
        eventually(lambda: active.states()[-1] == "BACKUP", what="the recovery")
        users.wait(200)
    assert standby.has_address() and not active.has_address()
    assert users.heard()["again"] > 0
    assert set(users.heard()) <= {200, "again", 503, 504}, users.heard()

    told = users.told() | {2: prize}
    assert len({packet for packet, _ in told.values()}) == len(told), "a packet has two owners"
    for number, expected in told.items():
        assert eventually(lambda number=number: unlucky.ask(number)[1]) == expected
    for node in cluster.nodes.values():
        node.signal(15)
    for node in cluster.nodes.values():
        assert node.wait() == 0
    assert cluster.audit()["claims"] == len(told)
