"""Every listener rejects a numeric user id with a leading zero."""

import tokens
import wallets
from node import downpour
from resp import encode
from rooms import SIGNED, command
from wallets import balances, callback, fund


def test_back_ends_and_operators_are_told_where_the_money_is(start_node):
    node = start_node(env=wallets.SETTINGS)
    fund(node, 100, "user:123")
    command(node, "RAIN.CREATE r AMOUNT 100 COUNT 10")
    # The first grab starts a run, so that the second one meets the fast path.
    with node.resp() as connection:
        assert connection.call("RAIN.GRAB r 0")[0] == "granted"
        connection.send(encode("RAIN.GRAB", "r", "00123"))
        assert "under 123" in str(connection.read())
    for line in (
        "RAIN.GRAB r 00123 q", "RAIN.CLAIMS r 00123", "STOCK.RESERVE s 00123 1 q",
        "RAIN.CREATE f AMOUNT 9 COUNT 9 FROM user:00123", "USER.REVOKE 00123",
        "ROOM.OPEN hall HOST 00123", "ROOM.BAN hall 00123", "GIFT.SEND hall 00123 rose 1 q",
        "WALLET.INFO user:00123", "WALLET.INFO user@east:00123", "WALLET.HISTORY user:00123",
        "WALLET.TRANSFER user:00123 merchant:1 1 q", "WALLET.TRANSFER external:bank user:00123 1 q",
    ):
        assert "under 123" in str(wallets.attempt(node, *line.split())), line
    for path in ("/v1/wallets/user:00123", "/v1/rains/r/claims?user=00123"):
        reply = node.request("GET", path, {}, None, "admin")
        assert reply.status == 400 and "under 123" in reply.json()["detail"], path
    for user in ("00123a", f"0{2**64}"):
        assert command(node, "RAIN.GRAB", "r", user)[0] == "granted"
    assert balances(node, ["user:123"]) == {"user:123": 100}


def test_a_phone_is_rejected(start_node, make_node):
    plain, signed = start_node(), make_node(name="signed", env=SIGNED).start()
    for reply, status in (
        (plain.as_user("00123", "GET", "/v1/wallet"), 400),
        (signed.request("GET", "/v1/wallet", tokens.bearer(tokens.user_token("00123"))), 401),
    ):
        assert reply.status == status and "under 123" in reply.json()["detail"]
    assert "under 123" in downpour("token", "00123", env=SIGNED).stderr


def test_a_paid_callback_goes_to_suspense(start_node):
    node = start_node(env=wallets.SETTINGS)
    for _ in range(2):
        assert callback(node, {"payment": "p", "fen": 100, "wallet": "user:00123"}) == 404
    assert balances(node, ["user:123", "external:suspense"]) == {
        "user:123": 0, "external:suspense": 100}
