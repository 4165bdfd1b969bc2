"""Draws, groups, EXCLUDE, releases and named prizes, through each entrance of real nodes."""

import contextlib
import json
import sqlite3

import rooms
import tokens
import wallets
from node import downpour, eventually
from rooms import command
from viewer import insisting


def cli(node, *words):
    result = downpour(*words, "--admin", node.ready["admin"])
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


def draw_now(node, family, pool, request="now"):
    command(node, f"{family}.DRAW", pool, request)
    info = [f"{family}.INFO", pool]
    rooms.wait_for(lambda: command(node, *info)["round_state"], "drawn", "the draw")


def entries_of(node, family, pool, count=100):
    entries, cursor = [], 0
    while cursor != "0":
        cursor, page = command(node, f"{family}.ENTRIES", pool, "CURSOR", cursor, "COUNT", count)
        entries += page
    return entries


def test_a_late_sale_keeps_its_round_and_gives_unpaid_units_to_its_waiting_list(trio, join, room):
    def announced():
        [pool] = insisting(viewer.rpc, "room.info", room=room)["pools"]
        return pool["round"], pool.get("drawsAt"), pool.get("paused", False)

    def reserve():
        requests = [["STOCK.RESERVE", room, user, 1, "k"] for user in users]
        return dict(zip(users, wallets.retried(trio[1], requests)))

    def over_http(user):
        headers = tokens.bearer(rooms.token(user)) | {"Idempotency-Key": "k"}
        return trio[2].request("POST", f"/v1/stock/{room}/reserve", headers, '{"qty":1}').json()

    viewer, users = join(trio[2], f"{room}-ann", room), [f"{room}-{n}" for n in range(60)]
    command(trio[0], "STOCK.CREATE", room, "UNITS", 5, "DRAW", 600)
    command(trio[0], "ROOM.ATTACH", room, "STOCK", room)
    [(_, _, planned)] = set(map(tuple, reserve().values()))
    for node in trio:
        command(node, "STOCK.EXTEND", room, "once", 60)
    rooms.wait_for(announced, (1, planned + 60_000, False), "the later end")
    command(trio[0], "STOCK.PAUSE", room)
    rooms.wait_for(announced, (1, None, True), "the pause")
    assert {reply[0] for reply in reserve().values()} == {"entered"}
    command(trio[0], "STOCK.RESUME", room)
    info = command(trio[1], "STOCK.INFO", room)
    assert info["draws_at"] > planned + 60_000 and info["entrants"] == 60
    draw_now(trio[1], "STOCK", room)
    rooms.wait_for(announced, (1, None, False), "the seal")

    orders = {user: reply[1] for user, reply in reserve().items() if reply[1]}
    assert len(orders) == 5
    assert over_http(min(set(users) - set(orders)))["waiting"] is True
    assert "waiting" not in over_http("script")
    for order in orders.values():
        command(trio[0], "ORDER.CANCEL", order)
        assert command(trio[0], "STOCK.RESERVE", room, "script", 1, "k")[0] == "soldout"
    rooms.wait_for(lambda: command(trio[0], "STOCK.INFO", room)["pending"], 5, "the offers")
    for user, (_, order, _) in reserve().items():
        if order and user not in orders:
            assert command(trio[0], "ORDER.PAY", order, order)[0] == "paid"
    command(trio[0], "STOCK.CLOSE", room)
    eventually(lambda: "the 10 winners" in cli(trio[0], "stock", "verify", room))


def test_a_lucky_bag_tells_its_winners_and_keeps_tagged_tokens_out(trio, join, room):
    ann = join(trio[1], f"{room}-ann", claims={"info": {"name": "安"}})
    bot = join(trio[2], f"{room}-bot", claims={"tags": ["risk"]})
    bo = tokens.bearer(rooms.token(f"{room}-bo"))
    create = ["RAIN.CREATE", room, "AMOUNT", 300, "COUNT", 3, "TIERS", "3x100=优惠券"]
    command(trio[0], *create, "DRAW", 600, "EXCLUDE", "risk")
    draws_at = command(trio[1], "RAIN.INFO", room)["draws_at"]
    replies = [insisting(viewer.rpc, "rain.grab", id=room) for viewer in (ann, bot)]
    replies.append(trio[0].request("POST", f"/v1/rains/{room}/grab", bo).json())
    assert {(reply["outcome"], reply["drawsAt"]) for reply in replies} == {("entered", draws_at)}

    draw_now(trio[2], "RAIN", room)
    notice = ann.await_inbox(1)[0]["data"]
    won = insisting(ann.rpc, "rain.grab", id=room)
    assert notice == {"type": "won", "rain": room, "round": 1} | {
        key: won[key] for key in ("amount", "packet", "prize")
    }
    assert (won["outcome"], won["prize"], won["replayed"]) == ("granted", "优惠券", True)
    [claim] = trio[2].request("GET", f"/v1/rains/{room}/claims", bo).json()["claims"]
    assert claim["prize"] == "优惠券"
    assert insisting(bot.rpc, "rain.grab", id=room)["outcome"] == "soldout"
    rooms.wait_for(
        lambda: {"name": "安"} in [win["info"] for win in ann.rpc("rain.top", id=room)["top"]],
        True,
        "the winner's name",
    )
    assert {win["prize"] for win in ann.rpc("rain.top", id=room)["top"]} == {"优惠券"}


def test_a_ban_from_the_room_takes_a_user_out_of_its_draw(trio, join, room):
    users = {name: f"{room}-{name}" for name in ("ann", "bot", "pardoned")}
    viewers = [join(node, user, room) for node, user in zip(trio, users.values())]
    create = ["RAIN.CREATE", room, "AMOUNT", 0, "COUNT", 3, "TIERS", "3x0=cup", "ROOM", room]
    command(trio[0], *create, "DRAW", 600)
    command(trio[0], "ROOM.ATTACH", room, "RAIN", room)
    for viewer in viewers:
        assert insisting(viewer.rpc, "rain.grab", id=room)["outcome"] == "entered"
    for verb, name in (("BAN", "bot"), ("BAN", "pardoned"), ("UNBAN", "pardoned")):
        command(trio[1], f"ROOM.{verb}", room, users[name])

    def wins():
        return {row["user"]: row["outcome"] == "won" for row in entries_of(trio[2], "RAIN", room)}

    draw_now(trio[0], "RAIN", room)
    rooms.wait_for(wins, dict(zip(users.values(), (True, False, True))), "the entries")
    assert command(trio[0], "RAIN.INFO", room)["granted"] == 2
    command(trio[0], "RAIN.CLOSE", room)
    assert " 2 winners" in cli(trio[0], "rain", "verify", room)


def test_a_group_limits_a_user_on_every_node_and_a_ban_releases_orders(trio, room):
    cli(trio[0], "group", "set", room, "--wins", "1", "--slices", "3", "--per", "day",
        "--zone", "UTC")
    assert command(trio[1], "GROUP.INFO", room)["zone"] == "UTC"
    assert "has WINS 1" in str(wallets.attempt(trio[1], "GROUP.SET", room, "UNPAID", 3))
    sizes = [f"{room}-{size}" for size in "sml"]
    for node, sku in zip(trio, sizes):
        command(node, "STOCK.CREATE", sku, "UNITS", 90, "GROUP", room)
    users = [f"{room}-{number}" for number in range(9)]
    for user in users:
        outcomes = [
            command(node, "STOCK.RESERVE", sku, user, 1, "k")[0] for node, sku in zip(trio, sizes)
        ]
        assert outcomes == ["reserved", "limit", "limit"]
    command(trio[2], "USER.BAN", users[0], "SECONDS", 5, "RELEASE", "yes")
    rooms.wait_for(lambda: command(trio[1], "STOCK.INFO", sizes[0])["pending"], 8, "the release")
    refused = downpour("group", "drop", room, "--admin", trio[1].ready["admin"])
    assert refused.returncode != 0 and "is not closed" in refused.stderr
    command(trio[1], "GROUP.SET", room, "WINS", "off", "PER", "off")
    again = ["STOCK.RESERVE", sizes[1], users[1], 1, "k"]
    eventually(lambda: command(trio[2], *again)[0] == "reserved")


def test_a_groups_only_slice_rejects_more_than_is_left_and_sells_the_rest(trio, room):
    def reserve(user, quantity):
        return command(trio[quantity % 3], "STOCK.RESERVE", room, user, quantity, "k")[0]

    command(trio[0], "GROUP.SET", room, "WINS", 3)
    command(trio[0], "STOCK.CREATE", room, "UNITS", 3, "LIMIT", 3, "GROUP", room)
    taps = [(1, "reserved"), (3, "soldout"), (1, "reserved"), (2, "soldout"), (1, "reserved")]
    for number, (quantity, outcome) in enumerate([*taps, (1, "soldout")]):
        assert reserve(f"{room}-{number}", quantity) == outcome


def test_draws_outlast_a_crash_and_verify_checks_their_winners(start_node, directory):
    node = start_node()
    pools = directory / "pools.yaml"
    pools.write_text(
        "rains:\n"
        "  - {id: r, amount: 900, count: 6, draw: 5s, closes: +5s, from: 'merchant:shop',\n"
        "     tiers: 2x0=coupon}\n"
        "stock:\n"
        "  - {sku: s, units: 4, draw: 5, hold: 1s, slices: 1, closes: +5s}\n"
    )
    wallets.fund(node, 900, "merchant:shop")
    cli(node, "pool", "apply", pools)
    users = [f"fan-{number}" if number % 2 else str(number) for number in range(60)]
    entries = [["RAIN.GRAB", "r", user] for user in users]
    entries += [["STOCK.RESERVE", "s", user, 1, "k"] for user in users]
    assert {reply[0] for reply in wallets.retried(node, entries)} == {"entered"}
    node.kill()
    node.start()
    eventually(lambda: command(node, "STOCK.INFO", "s")["state"] == "closed")
    assert " 6 winners" in eventually(lambda: cli(node, "rain", "verify", "r"))
    assert " 4 winners" in cli(node, "stock", "verify", "s")

    wins = {user: command(node, "RAIN.GRAB", "r", user) for user in users}
    coupons = sorted(user for user, win in wins.items() if win[4:] == ["coupon"])
    rows = wallets.store_rows(node, "SELECT winner FROM v1_rain_prizes WHERE prize = 'coupon'")
    events = wallets.store_rows(node, "SELECT data FROM outbox WHERE type = 'rain.prize'")
    assert len(coupons) == 2 and sorted(row[0] for row in rows) == coupons
    assert sorted(json.loads(row[0])["user"] for row in events) == coupons
    eventually(lambda: cli(node, "audit"))

    def verdict_with_a_lost_win(user):
        change = "UPDATE draw_entries SET outcome = ? WHERE entrant = ?"
        store = sqlite3.connect(node.data / "store.sqlite", timeout=20, isolation_level=None)
        with contextlib.closing(store):
            store.execute(change, ("entered", user))
            result = downpour("stock", "verify", "s", "--admin", node.ready["admin"])
            store.execute(change, ("won", user))
        return result.returncode, "ranks before" in result.stdout

    # Each winner but the last ranks before another one.
    _, listed = command(node, "STOCK.ENTRIES", "s")
    winners = [entry["user"] for entry in listed if entry["outcome"] == "won"]
    assert [verdict_with_a_lost_win(user) for user in winners].count((1, True)) == 3


def test_a_prize_keeps_its_name_after_the_rain_has_left_memory(start_node):
    node = start_node("--archive-after", "1s")
    command(node, "GROUP.SET", "g")
    for rain, options in (("grouped", ["GROUP", "g"]), ("alone", [])):
        command(node, "RAIN.CREATE", rain, "AMOUNT", 5, "COUNT", 1, "TIERS", "1x5=cup", *options)
        assert command(node, "RAIN.GRAB", rain, "ann")[4] == "cup"
        command(node, "RAIN.CLOSE", rain)
    for rain in ("grouped", "alone"):
        slices = command(node, "RAIN.INFO", rain)["slices"]
        eventually(lambda rain=rain, n=slices: command(node, "RAIN.INFO", rain)["archived"] == n)
        assert command(node, "RAIN.GRAB", rain, "ann")[::4] == ["repeat", "cup"]
        assert command(node, "RAIN.CLAIMS", rain, "ann")[0][3] == "cup"


def test_an_entrant_is_not_erased_while_the_draw_is_open(start_node):
    node = start_node()
    command(node, "RAIN.CREATE", "bag", "AMOUNT", 5, "COUNT", 1, "DRAW", 600)
    assert command(node, "RAIN.GRAB", "bag", "ann")[0] == "entered"
    eventually(lambda: command(node, "RAIN.ENTRIES", "bag")[1])
    result = downpour("user", "erase", "ann", "--admin", node.ready["admin"])
    assert result.returncode != 0 and "draw of bag" in result.stderr
