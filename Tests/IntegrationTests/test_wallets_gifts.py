"""Gifts: the catalogue, shares, the room's events, the leaderboard and viewers' rpcs."""

import itertools

import centrifuge
import pytest

from coordination import store_rows
from node import eventually
from raw_websocket import PATIENCE_SECONDS
from rooms import command, wait_for
from wallets import (
    at_once, await_balances, await_events, await_postings, fund, info, rejection, retried)

pytest_plugins = ["wallet_fixtures"]


@pytest.fixture
def live(node, room):
    """An open room, whose host is ROOM-host. The gift `rose` costs 10 fen, and `car` 1000."""
    retried(node, ["GIFT.SET rose PRICE 10", "GIFT.SET car PRICE 1000 NAME 跑车 SHARE 7000"])
    command(node, "ROOM.OPEN", room, "HOST", f"{room}-host")
    return room


def send(node, room, user, gift, count, request):
    return command(node, "GIFT.SEND", room, user, gift, count, request)


def await_top(node, room, expected, *options):
    wait_for(lambda: command(node, "GIFT.TOP", room, *options), expected, "the leaderboard")


def total(events, field):
    return sum(one[field] for event in events for one in [*event["gifts"], event["others"]])


def rpc_error(app, method, **data):
    with pytest.raises(centrifuge.ReplyError) as caught:
        app.rpc(method, **data)
    return caught.value.code


def test_every_node_has_the_catalogue_at_the_reply(bank, name):
    def listed(node):
        return [one for one in command(node, "GIFT.LIST") if one["id"].startswith(f"{name}-")]
    assert command(bank[0], f"GIFT.SET {name}-a PRICE 900") == "OK"
    assert command(bank[1], f"GIFT.SET {name}-b PRICE 5 NAME 玫瑰🌹 SHARE 0") == "OK"
    assert [listed(node) for node in bank] == [[
        {"id": f"{name}-b", "name": "玫瑰🌹", "price": 5, "share": 0},
        {"id": f"{name}-a", "name": f"{name}-a", "price": 900, "share": 5000}]] * 3
    for rest in ("PRICE 0", "PRICE 1 SHARE 10001", f"PRICE 1 NAME {'x' * 65}", f"PRICE {10**12}"):
        assert rejection(bank[0], f"GIFT.SET {name}-a {rest}") == "BADARG", rest
    command(bank[0], "ROOM.OPEN", name, "HOST", f"{name}-host")
    users = [f"{name}-{number}" for number in range(30)]
    fund(bank[0], 100, *(f"user:{user}" for user in users))
    command(bank[2], f"GIFT.SET {name}-a PRICE 1")
    assert retried(bank[0], [f"GIFT.SEND {name} {user} {name}-a 1 a" for user in users]) == [
        ["sent", 99]] * 30


@pytest.mark.long
def test_a_full_catalogue_can_still_be_changed(start_node):
    node = start_node("--cores", 1)
    assert retried(node, [f"GIFT.SET g{number} PRICE 1" for number in range(256)]) == ["OK"] * 256
    assert rejection(node, "GIFT.SET more PRICE 1") == "FULL"
    assert command(node, "GIFT.SET g0 PRICE 2") == "OK"
    assert command(node, "GIFT.LIST")[-1]["id"] == "g0"


def test_a_gift_is_shared_between_the_host_and_the_platform(bank, live, name):
    node, host = bank[0], f"{live}-host"
    command(node, f"GIFT.SET {name} PRICE 33 SHARE 3333")
    fund(node, 1200, f"user:{name}")
    assert send(node, live, name, name, 3, "a") == ["sent", 1101]
    assert send(bank[1], live, name, name, 3, "a") == ["repeat", 1101]
    assert send(bank[2], live, name, "car", 2, "b") == ["insufficient", 1101]
    assert send(bank[2], live, name, "car", 1, "b") == ["sent", 101]
    assert send(node, live, name, "rose", 1, "c") == ["sent", 91]
    await_balances(node, {f"user:{host}": 32 + 700 + 5})
    wait_for(lambda: store_rows(
        node, "SELECT sum(fen) FROM v1_postings WHERE wallet = 'platform:gifts' AND peer = ?",
        f"user:{name}"), [(67 + 300 + 5,)], "the platform's shares")
    events = await_events(node, "gift.sent", live, 3)
    assert len(events) == 3 and {"room": live, "user": name, "host": host, "gift": name,
                                 "count": 3, "fen": 99, "hostFen": 32} in events


def test_a_bad_gift_costs_nothing(node, live, name):
    fund(node, 100, f"user:{name}")
    assert send(node, live, name, "rose", 1, "a") == ["sent", 90]
    for code, rest in (
            ("MISMATCH", f"{live} {name} rose 2 a"), ("MISMATCH", f"{live} {name} car 1 a"),
            ("MISMATCH", f"another {name} rose 1 a"), ("NOGIFT", f"{live} {name} unknown 1 b"),
            ("BADARG", f"{live} {name} rose 0 b"), ("BADARG", f"{live} {name} rose 100001 b"),
            ("BADARG", f"{live} {name} rose 1 -"), ("BADARG", f"a/b {name} rose 1 b"),
            ("BADARG", f"{live} {'x' * 129} rose 1 b")):
        assert rejection(node, f"GIFT.SEND {rest}") == code, rest
    assert info(node, f"user:{name}") == (90, 0)


def test_gift_sent_is_emitted_only_on_request(forgetful, name):
    command(forgetful, "GIFT.SET rose PRICE 10")
    command(forgetful, "ROOM.OPEN", name, "HOST", f"{name}-host")
    fund(forgetful, 10, f"user:{name}")
    assert send(forgetful, name, name, "rose", 1, "a") == ["sent", 0]
    await_postings(forgetful, f"user:{name}-host", [("gift", 5)])
    assert store_rows(forgetful, "SELECT id FROM outbox WHERE type = 'gift.sent'") == []


def test_a_closed_room_takes_no_gifts_and_still_knows_a_retry(node, live, name):
    fund(node, 100, f"user:{name}")
    assert send(node, f"{live}-never-opened", name, "rose", 1, "a") == ["closed", 100]
    assert send(node, live, name, "rose", 1, "a") == ["sent", 90]
    command(node, "ROOM.CLOSE", live)
    assert send(node, live, name, "rose", 1, "a") == ["repeat", 90]
    assert send(node, live, name, "rose", 1, "b") == ["closed", 90]
    await_balances(node, {f"user:{live}-host": 5})
    await_top(node, live, [[name, 10]])


def test_the_leaderboard_begins_again_with_each_broadcast(bank, live, name):
    ann, bob, eve = (f"{name}-{one}" for one in ("安", "bob", "eve"))
    fund(bank[0], 2000, *(f"user:{one}" for one in (ann, bob, eve)))
    assert command(bank[0], "GIFT.TOP", live) == []
    for request, gift in enumerate([(ann, "rose", 3), (bob, "car", 1), (eve, "rose", 5),
                                    (ann, "rose", 4)]):
        send(bank[request % 3], live, *gift, request)
    await_top(bank[1], live, [[bob, 1000], [ann, 70], [eve, 50]])
    await_top(bank[2], live, [[bob, 1000], [ann, 70]], "COUNT", 2)
    command(bank[0], "ROOM.CLOSE", live)
    command(bank[0], "ROOM.OPEN", live, "HOST", f"{live}-next")
    assert command(bank[0], "GIFT.TOP", live) == []
    send(bank[0], live, eve, "rose", 2, "again")
    await_top(bank[1], live, [[eve, 20]])
    await_balances(bank[0], {f"user:{live}-host": 760, f"user:{live}-next": 10})


def test_a_storm_is_merged_into_few_events_that_count_every_gift(bank, live, name, join):
    viewer = join(bank[1], f"{name}-viewer", live)
    users = [f"{name}-{number}" for number in range(90)]
    fund(bank[0], 100_000, *(f"user:{user}" for user in users))
    turns, sent = itertools.count(), 0

    def storm():
        # Each user sends one rose twice. Every gift is sent again as a retry, too.
        nonlocal sent
        turn = next(turns)
        at_once(bank, 3, lambda node, part: retried(node, [
            f"GIFT.SEND {live} {user} rose 1 {turn}-{key}" for user in users[part::3]
            for key in "aba"]))
        sent += 2 * len(users)
        viewer.until(lambda: total(viewer.messages(live, "gifts"), "count") >= sent)
        events = viewer.messages(live, "gifts")
        is_crowded = any(one["others"]["count"] and one["gifts"][0]["count"] > 1 for one in events)
        return is_crowded and len(events) >= 3 and events
    events = eventually(storm, 2 * PATIENCE_SECONDS, "three events, one of them with others")
    assert (total(events, "count"), total(events, "fen")) == (sent, 10 * sent)
    for event in events:
        counts = [one["count"] for one in event["gifts"]]
        assert len({one["user"] for one in event["gifts"]}) == len(counts) <= 20
        assert counts == sorted(counts, reverse=True)
        assert len(counts) == 20 or event["others"] == {"count": 0, "fen": 0}

    def times():
        return [at for at, in store_rows(
            bank[0], "SELECT published_at FROM v1_room_events WHERE room = ? AND data LIKE ? "
                     "ORDER BY 1", live, '{"type":"gifts"%')]
    wait_for(lambda: len(times()), len(events), "the events in the store")
    assert min(later - earlier for earlier, later in itertools.pairwise(times())) >= 250
    await_balances(bank[0], {f"user:{live}-host": 5 * sent})


def test_an_app_sends_a_gift_and_sees_it(bank, live, name, make_app, protobuf):
    user = f"{name}-安"
    fund(bank[0], 1500, f"user:{user}")
    app = make_app(bank[1], user, protobuf=protobuf).connect()
    subscription = app.subscribe(live)
    assert app.rpc("gift.list")["gifts"] == command(bank[0], "GIFT.LIST")
    gift = {"room": live, "gift": "car", "price": 1000, "count": 1}
    for key, outcome in (("a", "sent"), ("a", "repeat"), ("b", "insufficient")):
        reply = app.rpc("gift.send", **gift, key=key)
        assert (reply["outcome"], reply["balance"]) == (outcome, 500)
    assert app.await_data(subscription, type="gifts") == {
        "type": "gifts", "gifts": [{"user": user, "gift": "car", "count": 1, "fen": 1000}],
        "others": {"count": 0, "fen": 0}}
    assert app.rpc("gift.top", room=live)["top"] == [[user, 1000]]
    for code, change in (
            (400, {}), (422, {"key": "a", "count": 2}), (400, {"key": "c", "count": 0}),
            (404, {"key": "c", "gift": "unknown"}), (400, {"key": "c", "room": "a/b"}),
            (400, {"key": "c", "host": "007"})):
        assert rpc_error(app, "gift.send", **{**gift, **change}) == code, change
    assert rpc_error(app, "gift.send", room=live, gift="rose", key="c") == 400, "without a price"
    wallet = app.rpc("wallet.info", wallet=f"user:{live}-host")
    assert (wallet["balance"], wallet["held"]) == (500, 0)


def test_a_banned_viewer_cannot_send_gifts_or_red_packets(node, live, name, make_app):
    fund(node, 100, f"user:{name}")
    app = make_app(node, name).connect()
    command(node, "ROOM.BAN", live, name)
    assert rpc_error(app, "gift.send", room=live, gift="rose", price=10, key="a") == 403
    assert rpc_error(app, "rain.send", room=live, amount=10, count=1, key="a") == 403
    assert info(node, f"user:{name}") == (100, 0)
    command(node, "ROOM.UNBAN", live, name)
    assert app.rpc("gift.send", room=live, gift="rose", price=10, key="a")["outcome"] == "sent"
    command(node, "ROOM.BAN", live, name)
    assert app.rpc("gift.send", room=live, gift="rose", price=10, key="a")["outcome"] == "repeat"
    assert rpc_error(app, "gift.send", room=live, gift="rose", price=10, key="b") == 403
