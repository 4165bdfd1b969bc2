"""Money across restarts and the loss of a node."""

import pytest

import wallets
from coordination import insist, restart
from node import downpour
from room_fixtures import start_cluster
from rooms import command, wait_for
from servers import wait_for_lag
from wallets import at_once, await_balances, callback, fund, hold, info, rejection, reserve, retried

LONG_NAME = "张三" * 20


@pytest.mark.parametrize("how", ["kill", "stop"])
def test_a_restart_keeps_money_requests_and_what_is_under_way(start_node, how):
    node, ann = start_node(env=wallets.SETTINGS), f"user:{LONG_NAME}"
    top_up = {"payment": "p", "fen": 10_000, "wallet": ann}
    assert callback(node, top_up) == "credited"
    kept, ended = hold(node, ann, "merchant:h", 300, "h1"), hold(node, ann, "merchant:h", 50, "h2")
    for line in ("GIFT.SET rose PRICE 10 NAME 玫瑰", "ROOM.OPEN hall HOST 9",
                 f"WALLET.VOID {ended}",
                 f"GIFT.SEND hall {LONG_NAME} rose 2 g1", "STOCK.CREATE sku UNITS 1 PRICE 400",
                 f"RAIN.CREATE rain AMOUNT 1000 COUNT 10 KIND equal SLICES 3 FROM {ann}"):
        command(node, line)
    order = reserve(node, "sku", LONG_NAME)
    assert command(node, f"ORDER.PAY {order} p WALLET merchant:o") == ["paid"]
    wait_for(lambda: command(node, "GIFT.TOP hall"), [[LONG_NAME, 20]], "the leaderboard")
    hold(node, ann, "merchant:h", 7, "brief", seconds=1)
    # The credits of these are still in transit when the node ends.
    last = [f"WALLET.TRANSFER {ann} user:1 5 t", f"GIFT.SEND hall {LONG_NAME} rose 4 g2",
            "RAIN.GRAB rain 李四", "RAIN.GRAB rain 2"]
    assert [reply[0] for reply in retried(node, last)] == [
        "transferred", "sent", "granted", "granted"]

    restart(node, how)
    left = 10_000 - 300 - 60 - 1000 - 400 - 5
    wait_for(lambda: info(node, ann), (left, 300), "the expiry of the brief hold")
    assert [reply[0] for reply in retried(node, last)] == ["repeat"] * 4
    assert rejection(node, f"WALLET.TRANSFER {ann} user:1 6 t") == "MISMATCH"
    assert callback(node, top_up) == "repeat"
    assert command(node, "GIFT.LIST") == [
        {"id": "rose", "name": "玫瑰", "price": 10, "share": 5000}]
    wait_for(lambda: command(node, "GIFT.TOP hall"), [[LONG_NAME, 60]], "the leaderboard")
    assert command(node, "WALLET.CAPTURE", ended) == ["voided"]
    assert command(node, "WALLET.CAPTURE", kept) == ["captured"]
    assert command(node, f"ORDER.PAY {order} p WALLET merchant:o") == ["repeat"]
    assert command(node, f"ORDER.REFUND {order} a 150") == ["refunded"]
    assert command(node, "RAIN.GRAB rain 3")[:2] == ["granted", 100]
    command(node, "RAIN.CLOSE rain")
    await_balances(node, {
        ann: left + 150 + 700, "user:1": 5, "user:9": 30, "platform:gifts": 30, "user:李四": 100,
        "user:2": 100, "user:3": 100, "merchant:h": 300, "merchant:o": 250, "escrow:rain": 0,
        "external:acme": -10_000})
    assert node.stop() == 0
    result = downpour("audit", "--data", node.data)
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.mark.long
def test_no_fen_is_lost_or_doubled_when_a_node_is_killed(directory, make_node):
    cluster = start_cluster(directory, make_node)
    nodes, turns = list(cluster.nodes.values()), 40
    users = [f"用户{number}" for number in range(8)]
    fund(nodes[0], 10_000, *(f"user:{user}" for user in users))
    for line in ("GIFT.SET rose PRICE 10", "ROOM.OPEN hall HOST 9",
                 "STOCK.CREATE sku UNITS 9000 PRICE 20 LIMIT 99 SLICES 8",
                 "RAIN.CREATE rain AMOUNT 9000 COUNT 3000 KIND equal LIMIT 99 SLICES 8 "
                 "FROM external:ad-budgets"):
        command(nodes[0], line)

    def spend(_, number):
        user = users[number]
        for turn in range(turns):
            if (number, turn) == (0, turns // 2):
                nodes[2].kill()
            order = insist(nodes, f"STOCK.RESERVE sku {user} 1 {turn}")[1]
            for first, line in (
                    ("transferred", f"WALLET.TRANSFER user:{user} merchant:t 1 t{turn}"),
                    ("sent", f"GIFT.SEND hall {user} rose 1 g{turn}"),
                    ("granted", f"RAIN.GRAB rain {user} {turn}"),
                    ("paid", f"ORDER.PAY {order} p WALLET merchant:o")):
                assert insist(nodes, line)[0] in (first, "repeat"), line
    at_once(nodes, len(users), spend)
    nodes[2].start()
    cluster.wait_settled()
    insist(nodes, "RAIN.CLOSE rain")
    count = turns * len(users)
    await_balances(nodes[2], {
        **{f"user:{user}": 10_000 - turns * (1 + 10 + 20 - 3) for user in users},
        "merchant:t": count, "merchant:o": 20 * count, "user:9": 5 * count, "escrow:rain": 0,
        "external:ad-budgets": -3 * count})
    wait_for(lambda: sorted(command(nodes[0], "GIFT.TOP hall")),
             [[user, 10 * turns] for user in users], "the leaderboard")
    wait_for_lag(nodes)
    assert [node.stop() for node in nodes] == [0] * 3
    data = [word for node in nodes for word in ("--data", node.data)]
    result = downpour("audit", *data, "--store", cluster.env["DOWNPOUR_STORE_URL"], timeout=120)
    assert result.returncode == 0, result.stdout + result.stderr
