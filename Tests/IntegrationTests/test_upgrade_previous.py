"""A rolling upgrade from the previous release: every domain keeps working."""

import pytest

import wallets
from cluster import NAMES, Cluster, Crowd
from coordination import insist
from releases import previous_binary
from servers import wait_for_lag
from wallets import await_balances, fund

USERS = [f"用户{number}" for number in range(8)]


def spend(nodes, turn):
    """Each user's commands of one turn, and their outcomes."""
    outcomes = []
    for user in USERS:
        order = insist(nodes, f"STOCK.RESERVE sku {user} 1 {turn}")[1]
        lines = [
            f"WALLET.TRANSFER user:{user} merchant:t 1 t{turn}",
            f"GIFT.SEND hall {user} rose 1 g{turn}",
            f"RAIN.GRAB paid {user} {turn}",
            f"ORDER.PAY {order} p WALLET merchant:o",
            f"ORDER.REFUND {order} back 5",
            f"ROOM.PUBLISH hall {turn}-{USERS.index(user)} {{}}",
            f"LOCK.ACQUIRE {turn}-{USERS.index(user)} owner 3600000",
        ]
        outcomes += [insist(nodes, line)[0] for line in lines]
    return outcomes


def prepare(nodes):
    fund(nodes[0], 10_000, *(f"user:{user}" for user in USERS))
    for line in (
        "GIFT.SET rose PRICE 10",
        "ROOM.OPEN hall HOST 9",
        "TIMER.SET later AT +1h",
        "STOCK.CREATE sku UNITS 900 PRICE 20 LIMIT 99 SLICES 8",
        "RAIN.CREATE paid AMOUNT 900 COUNT 300 KIND equal LIMIT 99 SLICES 8 "
        "FROM external:ad-budgets",
        "RAIN.CREATE rain AMOUNT 100000000 COUNT 1000000 SLICES 12",
    ):
        insist(nodes, line)


def check(nodes, turns):
    """Each command of these turns is known, and has moved its money once."""
    for turn in range(turns):
        assert set(spend(nodes, turn)) == {"repeat"}
    insist(nodes, "RAIN.CLOSE paid")
    count = turns * len(USERS)
    await_balances(nodes[0], {
        **{f"user:{user}": 10_000 - turns * (1 + 10 - 3 + 20 - 5) for user in USERS},
        "merchant:t": count, "merchant:o": 15 * count, "user:9": 5 * count,
        "external:ad-budgets": -3 * count})


@pytest.mark.long
@pytest.mark.load
def test_every_domain_serves_while_nodes_are_upgraded_and_one_goes_back(directory, make_node):
    old = previous_binary()
    cluster = Cluster(directory, make_node, replicas=2, env=wallets.SETTINGS)
    nodes = list(cluster.nodes.values())
    for node in nodes:
        node.binary = old
    cluster.start()
    prepare(nodes)
    timer = insist(nodes, "TIMER.INFO later")
    steps = [("n1", None), ("n2", None), ("n2", old), ("n2", None), ("n3", None)]
    crowd = Crowd(cluster, 1)
    crowd.start()
    try:
        for turn, (name, binary) in enumerate(steps):
            spend(nodes, turn)
            node = cluster.nodes[name]
            # A kill leaves the journal to the next version, and a stop its snapshots.
            if turn == 0:
                node.kill()
            else:
                assert node.stop() == 0
            node.binary = binary
            node.start()
            cluster.wait_linked()
            cluster.wait_settled()
    finally:
        crowd.ends = True
        crowd.join(30)
    assert crowd.problem is None, repr(crowd.problem)

    assert insist(nodes, "TIMER.INFO later") == timer
    check(nodes, len(steps))
    wait_for_lag([cluster.nodes[name] for name in NAMES])
