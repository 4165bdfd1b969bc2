"""`downpour load` plays a show: at a node, behind the guide's nginx, and through a crash."""

import contextlib
import json
import re
import select
import socket
import socketserver
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

import front
import rooms
from cluster import free_ports
from node import Node, downpour, eventually
from test_load_entrances import certificate

SHOW = """
kind: show
name: room
viewers: 30
join: 300ms
duration: {seconds}s
mix:
  room.like: {{share: 100%, every: 1s}}
  chat: {{share: 30%, every: 2s}}
  gift.send: {{share: 30%, every: 1s}}
  gift.top: {{share: 30%}}
  rain.top: {{share: 30%}}
pools:
  - {{name: rain, kind: rain, opens: 0s, packets: 20k, amount: 20000.00 CNY, funded: true,
      limit: 2, taps: 3, reaction: 50ms}}
"""
SALE = """\
  - {name: tea, kind: sale, opens: 0s, units: 10, price: 9.90 CNY, reaction: 50ms,
     payments: {share: 100%, after: 100ms}}
"""
BAG = """\
  - {name: bag, kind: rain, opens: 0s, draw: 8s, packets: 5, amount: 5.00 CNY, funded: true}
"""


def write(directory, extra="", seconds=6):
    path = directory / "show.yaml"
    path.write_text(SHOW.format(seconds=seconds) + extra)
    return path


def listeners(node):
    return ["--resp", node.ready["resp"], "--http", node.ready["http"]]


def addresses(cluster, port):
    return ",".join(f"{cluster.host[name]}:{port}" for name in cluster.names)


def play(path, *options, code=0):
    result = downpour("load", path, "--json", "--play-money", *options, env=rooms.SIGNED,
                      timeout=180)
    assert result.returncode == code, result.stdout + result.stderr
    return json.loads(result.stdout)


@pytest.mark.load
def test_the_report_agrees_with_the_node(start_node, directory):
    node = start_node(env=rooms.SIGNED)
    report = play(write(directory, SALE), *listeners(node), "--prefix", "t-")
    rain, tea = report["pools"]
    assert rain["outcomes"] == {"granted": 60, "limit": 30}
    assert tea["outcomes"] == {"reserved": 10, "soldout": 20} and tea["paid"] == 10
    assert report["requests"].keys() >= {
        "nodes", "connect", "subscribe", "presence_stats", "room.messages", "gift.list",
        "wallet.info", "room.like", "chat", "gift.top", "rain.top", "order.info"}
    gifts_fen = 100 * report["requests"]["gift.send"]["served"]
    with node.resp() as connection:
        eventually(lambda: gifts_fen == sum(
            fen for _, fen in connection.call("GIFT.TOP downpour-load.t-room COUNT 100")))


class Shedder(socketserver.ThreadingTCPServer):
    """Relays to a node, but sheds the first like. The generator's masks are 0."""

    daemon_threads = True
    LIKE = re.compile(rb'\x81.\0{4}{"id":(\d+),"rpc":{"method":"room.like".*?"count":(\d+)}}}')

    def __init__(self, node: Node, wait_ms: int) -> None:
        super().__init__(("127.0.0.1", 0), None)
        self.node, self.wait_ms, self.likes = node, wait_ms, []
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, client: socket.socket, _: object) -> None:
        def shed_first(like: re.Match) -> bytes:
            self.likes.append((time.monotonic(), int(like[2])))
            if len(self.likes) > 1:
                return like[0]
            reply = (b'{"id":%s,"error":{"code":503,"temporary":true,"message":'
                     b'"the node is overloaded; wait %d ms"}}' % (like[1], self.wait_ms))
            client.sendall(bytes([0x81, len(reply)]) + reply)
            return b""

        with (socket.create_connection(("127.0.0.1", self.node.port("http"))) as node,
              contextlib.suppress(ConnectionError)):
            while data := (source := select.select([client, node], [], [])[0][0]).recv(65536):
                if source is client:
                    node.sendall(self.LIKE.sub(shed_first, data))
                else:
                    client.sendall(data)


@pytest.mark.long
def test_a_phone_adds_up_its_shed_likes_and_grabs_meanwhile(start_node, directory):
    node, path = start_node(env=rooms.SIGNED), directory / "show.yaml"
    path.write_text("""
kind: show
name: room
viewers: 1
duration: 8s
mix: {room.like: {share: 1, every: 1s}}
pools: [{name: rain, kind: rain, opens: 3s, packets: 1, amount: 100, reaction: 50ms}]
""")
    with Shedder(node, 8000) as shedder:
        requests = play(path, "--resp", node.ready["resp"],
                        "--http", f"127.0.0.1:{shedder.server_address[1]}")["requests"]
        shedder.shutdown()
    (shed_at, _), (again_at, likes) = shedder.likes
    assert again_at - shed_at >= 8
    assert likes == 1 + requests["room.like"]["merged"] > 1
    assert requests["room.like"]["errors"] == {}
    assert (requests["rain.grab"]["served"], requests["rain.grab"]["retries"]) == (1, 0)


def test_mistakes_end_the_run_with_advice(start_node, directory):
    node, path = start_node(env=rooms.SIGNED), write(directory)
    for options, code, advice in [
        (["--play-money", "--compare"], 64, "without a show"),
        (["--play-money", "--users", "1M"], 64, "plays at most"),
        (["--play-money", "--tls-ca", path], 64, "--tls phones"),
        (["--play-money", "--admin", node.ready["http"]], 69, "--admin"),
        (["--play-money"], 77, "DOWNPOUR_TOKEN_KEY"),
    ]:
        result = downpour("load", path, *listeners(node), *options,
                          env={"DOWNPOUR_TOKEN_KEY": "another-key-0123456789abcdef-0123456789"})
        assert result.returncode == code and advice in result.stderr, (options, result.stderr)


@pytest.mark.long
def test_books_that_differ_from_the_replies_fail_the_checks(start_node, directory):
    node = start_node(env=rooms.SIGNED)
    with ThreadPoolExecutor() as threads, node.resp() as connection:
        run = threads.submit(play, write(directory), *listeners(node), "--prefix", "t-", code=1)
        eventually(lambda: connection.call("ROOM.LIST")[1])
        grab = "RAIN.GRAB downpour-load.t-rain outsider r TAGS downpour-load"
        eventually(lambda: connection.call(grab)[1] > 0)
        connection.call("WALLET.TRANSFER external:bank user:downpour-load.t-v0 1 r")
        books, wallets = [one["name"] for one in run.result()["checks"] if not one["holds"]]
    assert "what the cluster says" in books and "wallet" in wallets


@pytest.mark.long
def test_a_node_with_tls_on_all_listeners(start_node, directory):
    cert, key = certificate(directory)
    node = start_node("--tls-cert", cert, "--tls-key", key, env=rooms.SIGNED)
    report = play(write(directory, SALE), *listeners(node), "--tls", "all", "--tls-ca", cert)
    assert report["pools"][1]["paid"] == 10


@pytest.mark.long
def test_behind_nginx_only_unrouted_grabs_hop(directory, make_node, request):
    directory.chmod(0o755)
    cluster = front.Cluster(directory, make_node).start()
    proxy = front.Nginx(directory / "nginx", cluster.network, free_ports(1)[0])
    request.addfinalizer(proxy.stop)
    proxy.start().follow(cluster)
    options = [write(directory), "--resp", addresses(cluster, 7601), "--tls", "phones",
               "--http", f"127.0.0.1:{proxy.port}", "--admin", addresses(cluster, 7603)]
    routed = play(*options, "--tls-ca", proxy.cert)
    assert routed["hops"] == {"requests": 90, "forwarded": 0, "share": 0}
    assert play(*options, "--tls-ca", proxy.cert, "--no-route")["hops"]["share"] > 0.25
    untrusted = downpour("load", *options, "--play-money", env=rooms.SIGNED)
    assert untrusted.returncode == 69 and "--tls-ca" in untrusted.stderr, untrusted.stderr


@pytest.mark.long
def test_the_phones_of_a_killed_node_finish_the_show_elsewhere(directory, make_node):
    cluster = front.Cluster(directory, make_node, replicas=2).start()
    with ThreadPoolExecutor() as threads, cluster.resp("n1") as connection:
        run = threads.submit(play, write(directory, SALE + BAG, seconds=20), "--prefix", "t-",
                             "--resp", addresses(cluster, 7601), "--http", addresses(cluster, 7600))
        eventually(lambda: len(connection.call("GIFT.TOP downpour-load.t-room")) > 3)
        cluster.nodes["n3"].kill()
        report = run.result()
    assert report["disconnections"] > 0
    # A return needs no list, and no read but that of the chat.
    counts = {name: one["count"] for name, one in report["requests"].items()}
    assert counts["gift.list"] < counts["subscribe"] and counts["nodes"] < counts["connect"]
    assert [pool["granted"] for pool in report["pools"]] == [60, 10, 5]
