"""Viewers over TLS, and behind the nginx and HAProxy of topology/deploy."""

import contextlib
import ssl

import pytest

import front
import rooms
from cluster import free_ports
from raw_websocket import Rejected
from room_fixtures import shared_nodes, show_logs
from test_proxies_tls import certificate


@pytest.fixture(scope="module")
def _site():
    with shared_nodes() as (directory, make), contextlib.ExitStack() as stack:
        directory.chmod(0o755)
        cluster = front.Cluster(directory, make).start()
        ports = free_ports(4)
        proxies = [front.Nginx(directory / "nginx", cluster.network, ports[0]),
                   front.HAProxy(directory / "haproxy", cluster.network, *ports[1:])]
        for proxy in proxies:
            stack.callback(proxy.stop)
            proxy.start()
        yield cluster, proxies


@pytest.fixture
def site(_site, request):
    """Three nodes that want tokens, and both proxies in front of them."""
    show_logs(request, _site[0].nodes.values())
    return _site


def test_the_sdk_connects_over_tls(start_node, directory, make_app, room):
    cert, key = certificate(directory, "node")
    node = start_node("--tls-cert", cert, "--tls-key", key, env=rooms.SIGNED)
    address = f"127.0.0.1:{node.port('http')}"
    apps = [make_app(f"wss://{address}/v1/ws", f"viewer-{protobuf}", protobuf=protobuf,
                     ssl_context=ssl.create_default_context(cafile=cert),
                     headers={"Origin": f"https://{address}"}).connect()
            for protobuf in (False, True)]
    subscriptions = [app.subscribe(room) for app in apps]
    apps[0].run(subscriptions[0].publish({"text": "红" * 500}))
    for app, subscription in zip(apps, subscriptions):
        assert app.await_data(subscription, type="chat")["text"] == "红" * 500


@pytest.mark.parametrize("path", ["/v1/ws", "/connection/websocket"])
def test_the_sdk_chats_and_grabs_through_both_proxies(site, make_app, room, path):
    cluster, proxies = site
    with cluster.resp("n1") as connection:
        connection.call(f"RAIN.CREATE {room} AMOUNT 400 COUNT 4 KIND equal")
        connection.call(f"ROOM.ATTACH {room} RAIN {room}")
    apps = [make_app(f"wss://127.0.0.1:{proxy.port}{path}", f"{room}-{proxy.port}-{protobuf}",
                     protobuf=protobuf, ssl_context=ssl.create_default_context(cafile=proxy.cert))
            for proxy in proxies for protobuf in (False, True)]
    subscriptions = [app.connect().subscribe(room) for app in apps]
    apps[0].run(subscriptions[0].publish({"text": "hello"}))
    for app, subscription in zip(apps, subscriptions):
        app.await_data(subscription, type="chat", text="hello")
        assert app.rpc("rain.grab", id=room)["amount"] == 100


def test_the_proxys_origin_is_the_nodes_own(site, join, open_viewer, room):
    for proxy in site[1]:
        own = {"Origin": f"https://127.0.0.1:{proxy.port}"}
        assert join(proxy.port, f"{room}-ann", certificate=proxy.cert, headers=own).connected
        with pytest.raises(Rejected) as caught:
            open_viewer(proxy.port, certificate=proxy.cert, headers={"Origin": "https://b.example"})
        assert caught.value.status == 403


def test_an_idle_viewer_stays_and_one_that_never_connects_is_closed(site, join, open_viewer, room):
    cluster, proxies = site
    # In no room, so that nothing crosses their sockets.
    idle = [join(one.port, f"{room}-ann", certificate=one.cert) for one in proxies]
    stale = [open_viewer(one.port, certificate=one.cert) for one in proxies]
    # The node waits 10 s for `connect`: longer than the proxies wait for an HTTP response.
    assert [viewer.close_code() for viewer in stale] == [3502, 3502]
    with cluster.resp("n2") as connection:
        _, identifier = connection.call(f"USER.SEND {room}-ann r {{}}")
    assert [viewer.await_inbox(1)[0]["id"] for viewer in idle] == [identifier] * 2


def test_viewers_of_a_drained_node_return_through_the_proxies(site, make_app, room):
    cluster, proxies = site
    apps = [make_app(f"wss://127.0.0.1:{proxy.port}/v1/ws", f"{room}-{proxy.port}-{number}",
                     ssl_context=ssl.create_default_context(cafile=proxy.cert)).connect()
            for proxy in proxies for number in range(6)]
    try:
        assert cluster.nodes["n3"].stop() == 0
    finally:
        cluster.nodes["n3"].start()
        cluster.wait_linked()
    assert any(one.code == 3001 for app in apps for one in app.events.seen["connecting"])
    subscriptions = [app.subscribe(room) for app in apps]
    apps[0].run(subscriptions[0].publish({"text": "back"}))
    for app, subscription in zip(apps, subscriptions):
        app.await_data(subscription, type="chat", text="back")
