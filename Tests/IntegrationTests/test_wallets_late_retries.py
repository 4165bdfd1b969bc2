"""Transfers, holds and gifts that are retried after their request ids have left memory."""

from backups import back_up, succeeds
from node import eventually
from resp import Failure
from rooms import command, metric
from servers import wait_for_lag
from wallets import attempt, await_balances, rejection

TRANSFER = "WALLET.TRANSFER external:bank user:ann 500 a"
HOLD = "WALLET.HOLD external:bank user:ann 70 b TTL 1"
ENV = {"DOWNPOUR_WALLET_RETENTION": "1s"}


def is_used(node, line):
    reply = attempt(node, line)
    assert isinstance(reply, Failure) or reply[0] in ("repeat", "ended"), reply
    return isinstance(reply, Failure) and reply.code == "USED" and "(UTC+8)" in reply.text


def test_a_late_retry_moves_nothing_also_after_a_restore(directory, make_node):
    node = make_node(env=ENV).start()
    assert command(node, TRANSFER) == ["transferred", -500]
    assert command(node, HOLD)[0] == "held"
    eventually(lambda: is_used(node, TRANSFER) and is_used(node, HOLD), 30)
    assert metric(node, "downpour_wallet_retired_requests") == 2
    wait_for_lag([node])
    back_up(node, directory / "backup")
    assert node.stop() == 0
    succeeds("audit", "--data", node.data)

    restored = make_node(name="restored", env=ENV)
    restored.directory.mkdir()
    succeeds("restore", directory / "backup", "--data", restored.data, env=ENV)
    restored.start()
    eventually(lambda: is_used(restored, TRANSFER) and is_used(restored, HOLD), 30)
    await_balances(restored, {"user:ann": 500})


def test_a_back_ends_late_gift_moves_nothing(start_node):
    node, gift = start_node(env=ENV), "GIFT.SEND hall ann rose 1 g"
    for line in "GIFT.SET rose PRICE 100", "ROOM.OPEN hall HOST mei", TRANSFER:
        command(node, line)
    await_balances(node, {"user:ann": 500})
    # Until a shard first retires an id, it treats all kinds alike.
    assert command(node, "WALLET.TRANSFER user:ann user:bob 100 b")[0] == "transferred"
    eventually(lambda: is_used(node, "WALLET.TRANSFER user:ann user:bob 100 b"), 30)
    assert command(node, gift) == ["sent", 300]
    eventually(lambda: is_used(node, gift), 30)
    command(node, "ROOM.CLOSE hall")
    eventually(lambda: is_used(node, gift), 30)
    await_balances(node, {"user:ann": 300, "user:mei": 50})


def test_only_the_cashier_moves_money_in_suspense(start_node):
    assert rejection(start_node(), "WALLET.TRANSFER external:suspense user:ann 70 a") == "BADARG"
