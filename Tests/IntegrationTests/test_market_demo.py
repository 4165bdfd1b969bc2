"""`downpour market demo`: its samples, its node, and what it leaves behind."""

import ctypes
import os
import signal
import socket
from pathlib import Path
from urllib.error import HTTPError
from urllib.parse import urlsplit
from urllib.request import Request, urlopen

import pytest
from playwright.sync_api import expect, sync_playwright

from browsers import chromium
from market_demo import Demo
from node import eventually
from sandbox import needs_root, run


@pytest.fixture
def make_demo(directory, request):
    made = request.node.nodes = []

    def make(*options, name="demo", **rest):
        made.append(Demo(directory / name, *options, **rest))
        return made[-1]

    yield make
    for one in made:
        one.kill()
    eventually(lambda: not processes_in(directory), what="the end of the nodes")


def processes_in(directory):
    """The arguments of the processes that name the directory, by process id."""
    found = {}
    for path in Path("/proc").glob("[0-9]*/cmdline"):
        try:
            arguments = path.read_text(errors="replace").split("\0")
        except OSError:
            continue
        if any(argument.startswith(f"{directory}/") for argument in arguments):
            found[int(path.parent.name)] = arguments
    return found


def node_of(demo):
    (pid,) = [
        pid for pid, arguments in processes_in(demo.directory).items() if arguments[1] == "node"
    ]
    return pid


def listeners(pid):
    """The hosts and ports on which a process listens over IPv4."""
    sockets = {os.readlink(path) for path in Path(f"/proc/{pid}/fd").iterdir()}
    rows = [line.split() for line in Path(f"/proc/{pid}/net/tcp").read_text().splitlines()[1:]]
    addresses = [
        row[1].split(":") for row in rows if row[3] == "0A" and f"socket:[{row[9]}]" in sockets
    ]
    return [
        (socket.inet_ntoa(bytes.fromhex(host)[::-1]), int(port, 16)) for host, port in addresses
    ]


def test_the_samples_are_there_at_once_and_a_kill_leaves_nothing(make_demo, directory):
    real = directory / "real.sqlite"
    demo = make_demo(
        env={
            "DOWNPOUR_MARKET_DATABASE_URL": f"sqlite:{real}",
            "DOWNPOUR_STORE_URL": f"sqlite:{real}",
            "DOWNPOUR_MARKET_SEARCH_URL": f"sqlite:{real}",
            "DOWNPOUR_TOPOLOGY": str(directory / "absent.yaml"),
        }
    ).start()
    guest = demo.guest
    assert guest.get("/v1/search", q="宝马")["total"] == 6
    cars = guest.get("/v1/search", limit=100)["items"]
    assert len(cars) == 58 and all(
        car["newPrice"] // 4 < car["price"] < car["newPrice"] for car in cars
    )
    offers = guest.get("/v1/offers")["items"]
    assert len(offers) == 4
    page = guest.get(f"/v1/listings/{offers[0]['listing']['id']}/detail")
    assert (
        page["missing"] == []
        and page["comments"]["items"]
        and page["similar"]
        and page["valuation"]
    )
    assert len(guest.get("/v1/prices", limit=100)["items"]) == 20
    eventually(lambda: guest.get("/v1/ads/slots/home"), what="the ad")
    assert len(demo.operator.get("/v1/review-queue")["items"]) == 2
    assert guest.problem("POST", "/v1/me/wallet/top-ups") == (401, None)

    for text in [
        demo.url,
        *demo.credentials("seller").values(),
        *demo.credentials("operator").values(),
        demo.ready["console"],
        demo.ready["consoleToken"],
    ]:
        assert text in demo.log_tail()
    token = {"Authorization": f"Bearer {demo.ready['consoleToken']}"}
    with urlopen(Request(f"{demo.ready['console']}v1/cases", headers=token)) as reply:
        assert reply.status == 200
    assert not real.exists()

    assert any(demo.temporary.iterdir()) and node_of(demo)
    demo.kill()
    eventually(lambda: not processes_in(demo.directory), what="the node's end")
    assert not any(demo.temporary.iterdir())


def test_a_restart_with_data_keeps_everything(make_demo, directory):
    data = directory / "demo" / "kept"
    demo = make_demo("--data", data).start()
    buyer, credentials = demo.user(), demo.credentials("seller")
    amount = buyer.post("/v1/me/wallet/top-ups")["amount"]
    # The first three cars are weekly offers, which are not sold through the cart.
    buyer.put("/v1/cart/4", {"quantity": 1})

    second = make_demo("--data", data, name="second").launch()
    assert second.process.wait(30) == 69
    assert "the demo's node" in second.log_tail()

    demo.process.send_signal(signal.SIGINT)
    assert demo.process.wait(30) == 0
    assert not processes_in(demo.directory)
    assert (data / "demo.json").stat().st_mode & 0o077 == 0

    demo.start()
    assert demo.credentials("seller") == credentials
    assert demo.guest.get("/v1/search")["total"] == 58
    assert buyer.get("/v1/me/wallet")["balance"] == amount
    assert [item["listing"]["id"] for item in buyer.get("/v1/cart")["items"]] == [4]

    os.kill(node_of(demo), signal.SIGKILL)
    assert demo.process.wait(30) == 69
    assert "node is unavailable" in demo.log_tail()


def test_a_port_in_use_is_a_clear_error(make_demo):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        address = f"127.0.0.1:{taken.getsockname()[1]}"
        demo = make_demo(http=address).launch()
        assert demo.process.wait(60) == 69
    assert address in demo.log_tail() and "--http" in demo.log_tail()
    assert not processes_in(demo.directory) and not any(demo.temporary.iterdir())


def test_the_directory_of_a_real_market_is_rejected(make_demo, directory):
    (directory / "market.sqlite").write_bytes(b"real")
    demo = make_demo("--data", directory).launch()
    assert demo.process.wait(30) == 78
    assert "not a demo's" in demo.log_tail()
    assert (directory / "market.sqlite").read_bytes() == b"real"


@pytest.fixture
def own_network():
    """Moves this thread, and what it starts, into a new network, and returns its address."""
    libc, clone_newnet = ctypes.CDLL(None), 0x40000000
    with open("/proc/thread-self/ns/net") as original:
        assert libc.unshare(clone_newnet) == 0
        try:
            run("ip", "link", "set", "lo", "up")
            run("ip", "address", "add", "192.0.2.1/24", "dev", "lo")
            yield "192.0.2.1"
        finally:
            assert libc.setns(original.fileno(), clone_newnet) == 0


@needs_root
@pytest.mark.long
def test_on_all_addresses_chat_works_and_nothing_else_is_open(own_network, make_demo):
    demo = make_demo(http="0.0.0.0:0").start()
    edge = urlsplit(demo.guest.get("/v1/config")["edgeURL"])
    found = listeners(node_of(demo))
    assert [address for address in found if address[0] != "127.0.0.1"] == [("0.0.0.0", edge.port)]
    with pytest.raises(HTTPError, match="401"):
        urlopen(
            Request(f"http://127.0.0.1:{edge.port}/v1/wallet", headers={"X-User": "1"}), timeout=20
        )

    replies = []
    for host, port in found:
        if port != edge.port:
            with socket.create_connection((host, port), timeout=20) as connection:
                connection.sendall(b"WALLET.INFO user:1\r\n\r\n")
                replies.append(connection.recv(100))
    assert any(reply.startswith(b"-NOAUTH") for reply in replies), replies

    url = f"http://{own_network}:{demo.port}/"
    assert url in demo.log_tail()
    with sync_playwright() as playwright:
        page = playwright.chromium.launch(
            executable_path=chromium(), args=["--no-proxy-server"]
        ).new_page()
        page.goto(f"{url}#/messages/2")
        page.get_by_label("E-mail").fill(demo.ready["sellerEmail"])
        page.get_by_label("Password").fill(demo.ready["sellerPassword"])
        with page.expect_websocket() as opened:
            page.get_by_role("button", name="Sign in", exact=True).click()
        assert opened.value.url == f"ws://{own_network}:{edge.port}/v1/ws"
        page.get_by_label("Message", exact=True).fill("hello")
        page.get_by_role("button", name="Send").click()
        expect(page.get_by_role("log")).to_contain_text("hello", timeout=30_000)
