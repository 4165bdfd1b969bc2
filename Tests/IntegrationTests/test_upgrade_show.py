"""A rolling upgrade and its way back during a show, while payouts wait at their provider."""

import time
from concurrent.futures import ThreadPoolExecutor

import pytest

import providers
import rooms
from cluster import NAMES, Cluster
from node import eventually
from releases import FORMER, TODAYS, previous_binary
from servers import wait_for_lag
from test_cluster_audit import audit
from test_load_show import play
from test_upgrade import spoken
from test_wallets_payouts import await_paid, count, withdraw

SHOW = """
kind: show
name: room
viewers: 400
join: 2s
duration: 120s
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


@pytest.mark.long
@pytest.mark.load
@pytest.mark.parametrize("goes_back", [False, True], ids=["finished", "way-back"])
def test_a_busy_room_and_waiting_payouts_go_through_an_upgrade(directory, make_node, goes_back):
    old = previous_binary()
    settings = dict(rooms.UNLIMITED)
    if goes_back:
        settings["DOWNPOUR_PROTOCOL"] = str(FORMER)
    show = directory / "show.yaml"
    show.write_text(SHOW)
    with providers.WeChatPay() as wechat, ThreadPoolExecutor() as background:
        cluster = Cluster(directory, make_node, cores=1, replicas=2,
                          env=settings | providers.settings(wechat))
        for node in cluster.nodes.values():
            node.binary = old
        cluster.start()
        first = cluster.nodes["n1"]
        wechat.rates["payout"] = 1
        payouts = withdraw(first, wechat, 300)
        playing = background.submit(
            play, show, "--feed-consumers", "--resp", addresses(cluster, "resp"),
            "--http", addresses(cluster, "http"))
        for binary in (None, old) if goes_back else (None,):
            for node in cluster.nodes.values():
                time.sleep(4 if goes_back else 8)
                assert not playing.done(), playing.result()
                assert node.stop() == 0
                node.binary = binary
                node.start()
                cluster.wait_linked()
                cluster.wait_settled()
        eventually(lambda: set(spoken(cluster).values()) == {FORMER if goes_back else TODAYS})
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
