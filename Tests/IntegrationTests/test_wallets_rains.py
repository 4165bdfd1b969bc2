"""Rains that a wallet pays for: RAIN.CREATE … FROM, and viewers' own red packets."""

import pytest

from cluster import Cluster
from coordination import HOUR_MS, now_ms, start_three, store_rows
from node import eventually
from raw_websocket import PATIENCE_SECONDS
from rooms import command, wait_for
from viewer import Refused
from wallets import at_once, attempt, await_balances, await_postings, fund, info, rejection, retried

pytest_plugins = ["wallet_fixtures"]


def grab(node, rain, users):
    """What each user's wallet has won."""
    replies = retried(node, [["RAIN.GRAB", rain, user] for user in users])
    return {f"user:{user}": reply[1] for user, reply in zip(users, replies)}


def test_grants_are_credited_and_the_rest_returns_at_closing(bank, name, shop):
    fund(bank[0], 12_000, shop)
    line = f"RAIN.CREATE {name} AMOUNT 10000 COUNT 100 SLICES 8 FROM {shop}"
    assert at_once(bank, 6, lambda node, _: command(node, line)) == ["OK"] * 6
    assert (info(bank[1], shop), info(bank[1], f"escrow:{name}")) == ((2000, 0), (10_000, 0))
    assert command(bank[2], "RAIN.INFO", name)["from"] == shop
    users = [*(f"{name}-观众-{number}".ljust(4 * number, "x") for number in range(30)),
             *range(880_000, 880_030)]
    won = grab(bank[1], name, users)
    assert all(won.values()) and grab(bank[2], name, users) == won
    paid = sum(won.values())
    await_balances(bank[0], {**won, f"escrow:{name}": 10_000 - paid, shop: 2000})
    command(bank[2], "RAIN.CLOSE", name)
    await_balances(bank[0], {**won, f"escrow:{name}": 0, shop: 12_000 - paid})
    assert rejection(bank[0], line) == "EXISTS"
    assert info(bank[0], shop) == (12_000 - paid, 0)
    await_postings(bank[0], f"escrow:{name}", [
        ("rain_funding", 10_000), ("rain_return", paid - 10_000),
        *(("rain_payout", -fen) for fen in won.values())])


@pytest.mark.parametrize("kind", ["spread", "luck", "equal"])
def test_a_sold_out_rain_has_paid_out_all(bank, name, kind):
    funder = f"external:downpour-load.{name}"
    command(bank[0], f"RAIN.CREATE {name} AMOUNT 4000 COUNT 40 KIND {kind} FROM {funder}")
    parts = at_once(bank, 3, lambda node, part: grab(
        node, name, [f"{name}-{part}-{number}" for number in range(30)]))
    won = parts[0] | parts[1] | parts[2]
    assert sum(won.values()) == 4000
    await_balances(bank[0], {**won, f"escrow:{name}": 0, funder: -4000})


@pytest.mark.long
def test_a_rain_that_closes_by_itself_returns_its_money(node, name, shop):
    fund(node, 500, shop)
    command(node, f"RAIN.CREATE {name} AMOUNT 500 COUNT 9 SLICES 3 CLOSES +1s FROM {shop}")
    await_postings(node, shop, [("transfer", 500), ("rain_funding", -500), ("rain_return", 500)])
    await_balances(node, {shop: 500, f"escrow:{name}": 0})


def test_a_rain_that_is_rejected_costs_nothing(node, name, ann, shop):
    fund(node, 500, shop, ann)
    create = f"RAIN.CREATE {name} COUNT 10 AMOUNT"
    assert rejection(node, f"{create} 501 FROM {shop}") == "INSUFFICIENT"
    assert rejection(node, "RAIN.INFO", name) == "NORAIN"
    for rest in (f"9 FROM {shop}", "500 FROM shop", "500 FROM escrow:other"):
        assert rejection(node, f"{create} {rest}") == "BADARG", rest
    assert command(node, f"{create} 200 FROM {shop}") == "OK"
    for rest in (f"201 FROM {shop}", f"200 FROM {ann}", "200"):
        assert rejection(node, f"{create} {rest}") == "EXISTS", rest
    assert rejection(node, f"WALLET.TRANSFER escrow:{name} {ann} 1 a") == "BADARG"
    await_balances(node, {shop: 300, ann: 500, f"escrow:{name}": 200})


def test_the_money_returns_when_another_rain_takes_the_name_first(node, name, shop):
    fund(node, 1_000_000, shop)
    escrows, outcomes = {}, set()

    def race():
        # The rain without money can be created while the other one waits for its funding.
        rain = f"{name}-{len(escrows)}"
        replies = at_once([node], 2, lambda _, number: attempt(
            node, f"RAIN.CREATE {rain} AMOUNT 100 COUNT 5 {f'FROM {shop}' * number}"))
        escrows[f"escrow:{rain}"] = 100 * (replies[1] == "OK")
        outcomes.add(tuple(sorted(getattr(reply, "code", reply) for reply in replies)))
        return store_rows(
            node, "SELECT fen FROM v1_postings WHERE wallet = ? AND kind = 'rain_cancelled'", shop)
    assert set(eventually(race, PATIENCE_SECONDS, "a funding that was cancelled")) == {(100,)}
    assert outcomes == {("EXISTS", "OK")}
    await_balances(node, {shop: 1_000_000 - sum(escrows.values()), **escrows})


def test_concurrent_rains_cannot_overdraw_their_funder(bank, name, shop):
    fund(bank[0], 1000, shop)
    replies = at_once(bank, 9, lambda node, number: attempt(
        node, f"RAIN.CREATE {name}-{number} AMOUNT 300 COUNT 3 FROM {shop}"))
    assert sorted(getattr(reply, "code", reply) for reply in replies) == (
        ["INSUFFICIENT"] * 6 + ["OK"] * 3)
    assert info(bank[0], shop) == (100, 0)


def test_a_rain_with_money_is_journaled(node, name):
    line = f"RAIN.CREATE {name} AMOUNT 9 COUNT 3 FROM external:bank"
    assert rejection(node, f"{line} DURABILITY memory") == "BADARG"
    command(node, line)
    assert command(node, "RAIN.INFO", name)["durability"] == "journal"


def send_rain(viewer, **data):
    """The result of `rain.send`, or its error's code. Waits out the rate limit."""
    def final():
        try:
            return viewer.rpc("rain.send", **data)
        except Refused as refused:
            assert refused.code not in (429, 503, 504), refused
            return refused.code
    return eventually(final, PATIENCE_SECONDS, "a final reply to rain.send")


def test_a_viewer_sends_a_red_packet_to_the_room(bank, room, make_app, join):
    sender, packet = f"{room}-安", {"room": room, "amount": 600, "count": 3, "key": "a"}
    fund(bank[0], 1000, f"user:{sender}")
    command(bank[0], "ROOM.OPEN", room, "HOST", f"{room}-host")
    viewers = [join(node, f"{room}-{number}", room) for number, node in enumerate(bank)]
    rain = make_app(bank[0], sender).connect().rpc("rain.send", **packet)["id"]
    again = join(bank[1], sender)
    assert [again.rpc("rain.send", **packet)["id"] for _ in range(3)] == [rain] * 3
    assert send_rain(again, **{**packet, "amount": 300}) == 422
    made = command(bank[2], "RAIN.INFO", rain)
    assert (made["kind"], made["from"]) == ("luck", f"user:{sender}")
    assert made["closes"] == pytest.approx(now_ms() + 24 * HOUR_MS, abs=120_000)
    won = {}
    for number, viewer in enumerate(viewers):
        viewer.await_message(room, "rain", id=rain, state="open")
        won[f"user:{room}-{number}"] = viewer.rpc("rain.grab", id=rain)["amount"]
    assert sum(won.values()) == 600
    await_balances(bank[0], {**won, f"user:{sender}": 400, f"escrow:{rain}": 0})
    # A key is scoped to its user.
    assert send_rain(viewers[0], room=room, amount=1, count=1, key="a")["id"] != rain


def test_red_packets_have_limits_and_a_rate(node, room, join):
    fund(node, 1000, f"user:{room}")
    command(node, "ROOM.OPEN", room, "HOST", f"{room}-host")
    viewer, packet = join(node, room), {"room": room, "amount": 500, "count": 500, "key": "a"}
    for change in ({"count": 501}, {"count": 0}, {"amount": 0}, {"amount": 499}, {"key": ""},
                   {"amount": -1}, {"room": "a/b"}):
        assert send_rain(viewer, **{**packet, **change}) == 400, change
    assert send_rain(join(node, f"{room}-poor"), **packet) == 409
    assert send_rain(join(node, room, claims={"rooms": ["another"]}), **packet) == 403
    assert "id" in send_rain(viewer, **packet)

    codes = []
    small = [{**packet, "amount": 1, "count": 1, "key": key} for key in "bcd"]
    for sent in viewer.send(*(("rpc", {"method": "rain.send", "data": one}) for one in small)):
        try:
            viewer.result(sent)
        except Refused as refused:
            codes.append(refused.code)
    assert codes in ([429] * 2, [429] * 3)
    assert info(node, f"user:{room}") == (497 + len(codes), 0)


def reject_for_a_full_room(node, room, viewer):
    """Fills the room with rains, and returns a red packet that was rejected and paid back."""
    fund(node, 100, f"user:{room}")
    command(node, "ROOM.OPEN", room, "HOST", f"{room}-host")
    rains = [f"{room}-{number}" for number in range(201)]
    retried(node, [f"RAIN.CREATE {rain} AMOUNT 1 COUNT 1" for rain in rains])
    # The commands of a pipeline may overtake each other.
    assert retried(node, [f"ROOM.ATTACH {room} RAIN {rain}" for rain in rains[:-1]]) == ["OK"] * 200
    assert attempt(node, "ROOM.ATTACH", room, "RAIN", rains[-1]).code == "FULL"
    packet = {"room": room, "amount": 60, "count": 2, "key": "a"}
    with pytest.raises(Refused, match="no place"):
        viewer.rpc("rain.send", **packet)
    wait_for(lambda: info(node, f"user:{room}"), (100, 0), "the return")
    return packet


def test_a_red_packet_that_the_room_cannot_take_is_returned(node, room, join):
    reject_for_a_full_room(node, room, join(node, room))
    wait_for(lambda: store_rows(node, "SELECT fen FROM v1_postings WHERE wallet = ? AND kind = ?",
                                f"user:{room}", "rain_return"), [(60,)], "the posting")


def test_the_retry_of_a_returned_red_packet_is_sent_only_if_it_is_paid(node, room, join):
    viewer = join(node, room, room)
    packet = reject_for_a_full_room(node, room, viewer)
    command(node, "RAIN.CLOSE", f"{room}-0")
    viewer.await_message(room, "rain", id=f"{room}-0", state="closed")
    reply = send_rain(viewer, **packet)
    assert info(node, f"user:{room}") == (100 if isinstance(reply, int) else 40, 0), reply


def test_a_viewers_red_packet_makes_way_for_the_hosts_rain(node, room, join):
    fund(node, 100, f"user:{room}")
    send_rain(join(node, room, room), room=room, amount=1, count=1, key="a")
    rains = [f"{room}-{number}" for number in range(200)]
    retried(node, [f"RAIN.CREATE {rain} AMOUNT 1 COUNT 1" for rain in rains])
    assert retried(node, [f"ROOM.ATTACH {room} RAIN {rain}" for rain in rains]) == ["OK"] * 200


@pytest.mark.long
def test_a_rain_over_regions_returns_what_is_left_in_all_of_them(directory, make_node):
    cluster = Cluster(directory, make_node, arbiter="store", regions={"n2": "south", "n3": "west"})
    node = start_three(cluster)[0]
    fund(node, 60_000, "merchant:a")
    # The slices in the west serve no user, and must be sealed all the same.
    attempt(node, "RAIN.CREATE r AMOUNT 60000 COUNT 600 SLICES 8 REGIONS here=1,south=1 "
                  "FROM merchant:a")
    grabs = retried(node, [f"RAIN.GRAB r {user} REGION south" for user in range(400)])
    attempt(node, "RAIN.CLOSE r")
    won = {f"user:{user}": grab[1] for user, grab in enumerate(grabs)}
    assert all(won.values())
    await_balances(node, {**won, "escrow:r": 0, "merchant:a": 60_000 - sum(won.values())})
