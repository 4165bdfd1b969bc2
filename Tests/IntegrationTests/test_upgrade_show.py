"""A rolling upgrade in the middle of a show, while payouts wait at their provider."""

import re
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

import providers
import rooms
from cluster import NAMES, Cluster
from node import eventually
from releases import released
from servers import wait_for_lag
from test_cluster_audit import audit
from test_load_show import play
from test_wallets_payouts import await_paid, count, withdraw

SHOW = """
kind: show
name: room
viewers: 400
join: 2s
duration: 80s
mix:
  chat: {share: 100%, every: 250ms}
  gift.send: {share: 50%, every: 1s}
pools:
  - {name: rain, kind: rain, opens: 2s, packets: 100k, amount: 100000.00 CNY, funded: true,
     limit: 30, taps: 30, reaction: 2s}
  - {name: tea, kind: sale, opens: 15s, units: 100, price: 9.90 CNY,
     payments: {share: 100%, after: 5s}}
"""


def addresses(cluster, listener):
    return ",".join(f"127.0.0.1:{cluster.ports[name][listener]}" for name in NAMES)


def has_beat(node):
    """Only the room's home has the metric."""
    page = node.request("GET", "/metrics", listener="admin").body.decode()
    return any(map(float, re.findall(r"(?m)^downpour_room_beat_seconds\S* (\S+)", page)))


@pytest.mark.long
@pytest.mark.load
@pytest.mark.parametrize("release", ["0.5.0", "0.6.0", "0.7.0"])
def test_a_busy_room_and_waiting_payouts_go_through_an_upgrade(directory, make_node, release):
    show = directory / "show.yaml"
    show.write_text(SHOW)
    with providers.WeChatPay() as wechat, ThreadPoolExecutor() as background:
        cluster = Cluster(directory, make_node, cores=1, replicas=2,
                          env=rooms.UNLIMITED | providers.settings(wechat))
        for node in cluster.nodes.values():
            node.binary = released(release)
        cluster.start()
        rooms.await_rooms(cluster)
        first = cluster.nodes["n1"]
        wechat.rates["payout"] = 1
        payouts = withdraw(first, wechat, 300)
        playing = background.submit(
            play, show, "--resp", addresses(cluster, "resp"), "--http", addresses(cluster, "http"))
        for node in cluster.nodes.values():
            time.sleep(8)
            assert node.stop() == 0
            node.binary = None
            node.start()
            cluster.wait_linked()
            cluster.wait_settled()
        # 0.5.0 has no beat, and only a busy room has one.
        eventually(lambda: any(map(has_beat, cluster.nodes.values())), 30, "the room's beat")
        assert not playing.done() and 0 < count(first, "payout.succeeded") < len(payouts)
        wechat.rates["payout"] = 100

        # The generator has compared what its phones were told with the pools and the wallets.
        report = playing.result()
        rain, tea = report["pools"]
        assert rain["outcomes"]["granted"] > 8_000 and tea["paid"] == 100
        assert report["requests"]["gift.send"]["served"] > 10_000
        await_paid(first, wechat, payouts)
        wait_for_lag(list(cluster.nodes.values()))
        eventually(lambda: audit(cluster)[0] == 0, 120, "a clean audit")
