"""Orders that earlier releases have left in each of their states go on to their ends."""

import random
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

import order_lives
import providers
from cart_lives import assert_kept
from cluster import Cluster
from coordination import api
from frozen import LONG_REFUND, ORDERS, Site, thaw
from node import eventually
from order_lives import Provider, Purchase, check_books, check_money, each
from releases import TODAYS, previous_binary
from wallets import await_balances


def corrected(reply):
    """0.9.0 left the price out of the details of a priced order that was paid outside."""
    if not isinstance(reply, dict) or reply.get("way") != "outside" or not reply.get("created"):
        return reply
    terms = ("goods", "shipping", "discount", "payee")
    return {key: value for key, value in reply.items() if key not in terms} | {"priced": 1}


@pytest.fixture(params=ORDERS, ids=lambda fixture: fixture.name)
def thawed(request, directory, make_node):
    """The frozen cluster after its upgrade, its purchases and their provider."""
    site = Site(request.param, directory, make_node)
    recorded = site.unpack()
    with Provider(site.shift_ms) as wechat:
        wechat.restore(recorded["provider"])
        site.set(providers.settings(wechat))
        site.start()
        site.await_protocol(TODAYS)
        for question, reply in recorded.get("replies", {}).items():
            assert_kept(site.call(question), corrected(reply), question)
        purchases = [Purchase(**one).attach(site.nodes, wechat) for one in recorded["purchases"]]
        assert {order_lives.has_own_books(one.order) for one in purchases} == {
            request.param.protocol >= 26}
        yield site, purchases, wechat


def test_frozen_orders_go_on_to_their_ends(thawed):
    site, purchases, wechat = thawed
    each(purchases, Purchase.finish)
    check_books(site.nodes, purchases, wechat)

    site.stop()
    site.start()
    each(purchases, Purchase.repeat)
    check_money(purchases, site.nodes[0], wechat)


def test_a_refund_with_a_long_request_id_is_not_paid_again_after_the_upgrade(directory, make_node):
    site, recorded = thaw(LONG_REFUND, directory, make_node)
    [node], order, request = site.nodes, recorded["order"], recorded["request"]
    assert site.call(f"ORDER.REFUND {order} {request} 400") == ["repeat"]
    body = {"request": request, "fen": 400}
    assert api(node, "POST", f"/v1/orders/{order}/refund", body)["outcome"] == "repeat"
    await_balances(node, {"user:ann": 400, "merchant:tea": 600})


@pytest.mark.long
@pytest.mark.load
def test_frozen_orders_go_on_while_nodes_are_killed(thawed):
    site, purchases, wechat = thawed
    random.shuffle(purchases)
    for start in range(0, len(purchases), 16):
        victims = random.sample(site.nodes, random.choice([1, 1, 3]))
        # A node ends with the thread that has started it, so the buyers get the other thread.
        with ThreadPoolExecutor(1) as pool:
            finishing = pool.submit(each, purchases[start:start + 16], Purchase.finish)
            time.sleep(random.uniform(0.05, 0.5))
            for node in victims:
                node.kill()
            for node in victims:
                node.launch()
            for node in victims:
                node.start_launched()
            finishing.result()
        site.cluster.wait_settled()
    check_books(site.nodes, purchases, wechat)


@pytest.mark.long
@pytest.mark.load
def test_orders_are_paid_and_refunded_throughout_a_rolling_upgrade(directory, make_node):
    old = previous_binary()
    with Provider() as wechat:
        env = providers.settings(wechat)
        cluster = Cluster(directory, make_node, cores=1, shards=8, replicas=2, env=env)
        nodes = list(cluster.nodes.values())
        for node in nodes:
            node.binary = old
        cluster.start().wait_settled()
        purchases = order_lives.begin("old", nodes, wechat)
        waiting = list(purchases)

        def replace(name, binary, is_killed):
            if is_killed:
                cluster.nodes[name].kill()
            else:
                assert cluster.nodes[name].stop() == 0
            cluster.nodes[name].binary = binary
            cluster.nodes[name].start()
            cluster.wait_linked()
            cluster.wait_settled()
            if name == "n3":
                eventually(lambda: all(
                    cluster.seen_by(one)["protocol"] == TODAYS for one in cluster.names))

        def buy(prefix, is_over):
            """Each round ends some purchases and begins others, until the node is replaced."""
            for turn in range(1000):
                random.shuffle(waiting)
                ending = [waiting.pop() for _ in range(4)]
                new = [Purchase(f"{prefix}-{turn}-{life}", life).attach(nodes, wechat)
                       for life in random.sample(sorted(order_lives.LIVES), 4)]
                each([*ending, *new], lambda one: one.finish() if one.orders else one.begin())
                waiting.extend(new)
                purchases.extend(new)
                if is_over():
                    return

        steps = [("n1", None), ("n2", None), ("n2", old), ("n2", None), ("n3", None)]
        with ThreadPoolExecutor(1) as pool:
            for number, (name, binary) in enumerate(steps):
                replaced = threading.Event()
                buying = pool.submit(buy, f"s{number}", replaced.is_set)
                try:
                    replace(name, binary, is_killed=number in (2, 4))
                finally:
                    replaced.set()
                buying.result()
        buy("new", lambda: True)
        each(waiting, Purchase.finish)
        each(purchases, Purchase.repeat)
        check_books(nodes, purchases, wechat)
