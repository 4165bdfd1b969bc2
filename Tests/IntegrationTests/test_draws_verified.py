"""What a draw stores, and what `verify` and the manual's formulas make of it."""

import contextlib
import hashlib
import json
import re
import sqlite3

import pytest

import wallets
from cluster import free_ports
from frozen import Fixture, thaw
from node import ROOT, downpour, eventually
from rooms import command, wait_for
from servers import MariaDB, wait_for_lag
from shifted_clock import HOUR_MS
from test_draws import cli, draw_now, entries_of

ODD_USERS = ["a,b", "100%", "%2C", "张三", "two\nlines", "Ann", "ann ", str(2**64 - 1), str(2**64)]
USERS = ODD_USERS + [str(number) for number in range(300)]


def siphash(key, message):
    def rounds(count):
        for _ in range(count):
            for a, b, turn, half in ((0, 1, 13, 32), (2, 3, 16, 0), (0, 3, 21, 0), (2, 1, 17, 32)):
                v[a] = (v[a] + v[b]) % 2**64
                v[b] = (v[b] << turn | v[b] >> 64 - turn) % 2**64 ^ v[a]
                v[a] = (v[a] << half | v[a] >> 64 - half) % 2**64

    def words(data, order="little"):
        return [int.from_bytes(data[at:at + 8], order) for at in range(0, len(data), 8)]

    v = [a ^ b for a, b in zip(words(key * 2), words(b"somepseudorandomlygeneratedbytes", "big"))]
    for word in words(message + bytes(7 - len(message) % 8) + bytes([len(message)])):
        v[3] ^= word
        rounds(2)
        v[0] ^= word
    v[2] ^= 255
    rounds(4)
    return v[0] ^ v[1] ^ v[2] ^ v[3]


@pytest.fixture(scope="module")
def manual():
    """The functions that the manual defines."""
    # The example in the appendix of SipHash's paper.
    assert siphash(bytes(range(16)), bytes(range(15))) == 0xA129CA6149BE45E5
    names = {"siphash": siphash}
    page = (ROOT / "Sources/Manual/guides/Verifying.md").read_text()
    exec("\n".join(re.findall(r"(?s)```python\n(.*?)```", page)), names)
    return names


def grab(node, rain, users=USERS):
    return wallets.retried(node, [["RAIN.GRAB", rain, user] for user in users])


def reveal(node, rain):
    command(node, "RAIN.CLOSE", rain)
    seed = bytes.fromhex(eventually(lambda: command(node, "RAIN.INFO", rain)["seed"]))
    assert command(node, "RAIN.INFO", rain)["commitment"] == hashlib.sha256(seed).hexdigest()
    return seed


def verdict(node, *words):
    return json.loads(eventually(lambda: cli(node, *words, "--json")))


@pytest.mark.parametrize("kind", ["equal", "spread", "luck"])
@pytest.mark.parametrize("prizes", [[], [900, 50, 50]])
def test_the_manual_gives_every_amount(shared, manual, kind, prizes):
    rain = f"formula-{kind}-{len(prizes)}"
    options = ["TIERS", "1x900,2x50", "MIN", 20, "MAX", 160] if prizes else []
    command(shared, "RAIN.CREATE", rain, "AMOUNT", 5003, "COUNT", 37, "KIND", kind, *options)
    won = {reply[2]: reply[1] for reply in grab(shared, rain, range(37))}
    terms = map(command(shared, "RAIN.INFO", rain).get, ("amount", "count", "min", "max"))
    amounts = manual["amounts"](manual[kind], reveal(shared, rain), *terms, prizes)
    assert won == dict(enumerate(amounts))


@pytest.mark.parametrize("options", [[], ["SLICES", 4]])
def test_the_manual_and_verify_give_every_rank(trio, room, manual, options):
    node = trio[0]
    command(node, "RAIN.CREATE", room, "AMOUNT", 900, "COUNT", 12, "DRAW", 600, *options)
    assert {reply[0] for reply in grab(node, room, USERS * 2)} == {"entered"}
    draw_now(node, "RAIN", room)
    seed = reveal(node, room)
    wait_for_lag(trio)
    found = verdict(node, "rain", "verify", room, "--user", "张三")
    assert (found["winners"], found["undrawn"], found["salted"]) == (12, 0, True)
    assert "could know the result" not in cli(node, "rain", "verify", room)

    entries = entries_of(node, "RAIN", room, count=7)
    assert sorted(entry["user"] for entry in entries) == sorted(USERS)
    [salt] = {bytes.fromhex(entry["salt"]) for entry in entries}
    assert any(salt)
    ranks = {user: manual["rank"](seed, salt, 1, user) for user in USERS}
    slices = {}
    for entry in sorted(entries, key=lambda entry: ranks[entry["user"]]):
        slices.setdefault(entry["slice"], []).append(entry)
    assert len(slices) > 1
    for own in slices.values():
        wins = [entry["outcome"] == "won" for entry in own]
        assert wins == sorted(wins, reverse=True)
        assert abs(sum(wins) - 12 * len(own) / len(USERS)) < 1
    _, shares = command(node, "RAIN.SHARES", room)
    ordered = [slices[number] for number in sorted(slices)]
    units = manual["shares"](seed, salt, shares[0]["lot"], 12, [len(own) for own in ordered])
    assert units == [share["units"] for share in shares]
    assert units == [sum(entry["outcome"] == "won" for entry in own) for own in ordered]
    [shown] = found["userEntries"]
    assert int(shown["rank"]) == ranks["张三"]
    assert slices[shown["slice"]][shown["place"] - 1]["user"] == "张三"
    assert "has no stored entry" in cli(node, "rain", "verify", room, "--user", "ann")


@pytest.mark.parametrize("slices", [pytest.param(1, marks=pytest.mark.long), 4])
def test_verify_explains_the_lot_and_finds_a_prize_that_was_moved(start_node, slices):
    node = start_node()
    command(node, "STOCK.CREATE", "s", "UNITS", 4, "DRAW", 600, "SLICES", slices)
    # `SLICES` must not exceed the units. In a cluster, a draw of one prize has several by itself.
    command(node, "STOCK.WITHDRAW", "s", 3, "one-prize")
    requests = [["STOCK.RESERVE", "s", user, 1, "k"] for user in range(1, 77)]
    wallets.retried(node, requests)
    draw_now(node, "STOCK", "s")
    [order] = [reply[1] for reply in wallets.retried(node, requests) if reply[0] == "repeat"]
    command(node, "ORDER.PAY", order, "paid")
    command(node, "STOCK.CLOSE", "s")
    wait_for_lag([node])
    assert verdict(node, "stock", "verify", "s")["lots"] == (slices > 1)
    store = sqlite3.connect(node.data / "store.sqlite", timeout=20, isolation_level=None)

    def problem_after(script):
        store.executescript(script)
        result = downpour("stock", "verify", "s", "--admin", node.ready["admin"])
        assert result.returncode == 1, result.stdout + result.stderr
        return result.stdout

    entries = entries_of(node, "STOCK", "s")
    [winner] = [entry for entry in entries if entry["outcome"] == "won"]
    with contextlib.closing(store):
        if slices > 1:
            loser = next(entry for entry in entries if entry["slice"] != winner["slice"])
            said = cli(node, "stock", "verify", "s", "--user", loser["user"])
            assert " 76 eligible" in said and " 0 of the 1 units" in said
            move = "UPDATE draw_shares SET units = (slice = {slice})"
            assert "lot 0 of round 1 " in problem_after(move.format(**loser))
            store.execute(move.format(**winner))
        theft = "UPDATE orders SET user = 999; DELETE FROM draw_entries"
        assert f'user "{winner["user"]}"' in problem_after(theft)
        assert "who did not win" in problem_after("DELETE FROM draw_shares; DELETE FROM draw_salts")


@pytest.mark.parametrize("slices", [pytest.param(1, marks=pytest.mark.long), 4])
def test_verify_finds_a_packet_that_was_given_to_an_outsider(start_node, slices):
    node = start_node()
    command(node, "RAIN.CREATE", "r", "AMOUNT", 400, "COUNT", 4, "DRAW", 600, "SLICES", slices)
    grab(node, "r", range(1, 41))
    draw_now(node, "RAIN", "r")
    reveal(node, "r")
    wait_for_lag([node])
    found = verdict(node, "rain", "verify", "r")
    assert (found["winners"], found["ruledOut"], found["unlisted"]) == (4, 0, 0)
    with contextlib.closing(sqlite3.connect(node.data / "store.sqlite", timeout=20)) as store:
        store.executescript(
            "UPDATE claims SET user = 999 WHERE packet = 0; DELETE FROM draw_entries")
        result = downpour("rain", "verify", "r", "--admin", node.ready["admin"])
        assert result.returncode == 1 and "should have won" in result.stdout, result.stdout
        if slices > 1:
            # An honest store looks like this if every entrant was banned.
            store.executescript("UPDATE draw_shares SET eligible = 0, units = 0")
            assert "not checked: 40 of the 40 entries" in cli(node, "rain", "verify", "r")


def test_an_empty_round_begins_again_and_its_crowd_gets_a_spread(start_node):
    node = start_node()
    command(node, "RAIN.CREATE", "r", "AMOUNT", 50, "COUNT", 50, "DRAW", 600, "SLICES", 1)
    draw_now(node, "RAIN", "r")
    replies = grab(node, "r", range(1, 1501))
    assert {tuple(reply[:3]) for reply in replies} == {("entered", 0, None)}
    assert node.request("POST", "/v1/rains/r/grab", {"X-User": "1"}).json()["spreadMs"] == 150
    draw_now(node, "RAIN", "r", "again")
    reveal(node, "r")
    wait_for_lag([node])
    assert verdict(node, "rain", "verify", "r")["undrawn"] == 0


@pytest.fixture(params=["sqlite", pytest.param("mariadb", marks=pytest.mark.long)])
def store_settings(request, directory):
    if request.param == "sqlite":
        yield {}
        return
    server = MariaDB(directory / "maria", *free_ports(1)).start()
    yield {"DOWNPOUR_STORE_URL": server.url}
    server.kill()


@pytest.mark.long
def test_an_export_and_an_erasure_touch_only_their_user_in_a_pack(start_node, store_settings):
    node = start_node(env=store_settings)
    command(node, "RAIN.CREATE", "bag", "AMOUNT", 5, "COUNT", 5, "DRAW", 600)
    grab(node, "bag")
    draw_now(node, "RAIN", "bag")
    reveal(node, "bag")
    wait_for_lag([node])
    assert verdict(node, "rain", "verify", "bag")["entries"] == len(USERS)
    exported = json.loads(cli(node, "user", "export", "a,b"))
    assert [row["entrants"] for row in exported["drawPacks"]] == ["a,b"]
    cli(node, "user", "erase", "a,b")
    assert json.loads(cli(node, "user", "export", "a,b"))["drawPacks"] == []
    assert sorted(entry["user"] for entry in entries_of(node, "RAIN", "bag")) == sorted(USERS[1:])
    found = verdict(node, "rain", "verify", "bag")
    has_lots = command(node, "RAIN.INFO", "bag")["slices"] > 1
    assert (found["undrawn"], found["ruledOut"], found["unlisted"]) == (0, 0, has_lots)
    eventually(lambda: cli(node, "audit"))


def test_verify_says_when_a_seed_was_chosen(start_node):
    node = start_node()
    for rain, seed in (("chosen", ["SEED", "ab" * 32]), ("random", [])):
        command(node, "RAIN.CREATE", rain, "AMOUNT", 5, "COUNT", 1, *seed)
        command(node, "RAIN.GRAB", rain, 1)
        command(node, "RAIN.CLOSE", rain)
        info = node.request("GET", f"/v1/rains/{rain}", listener="admin").json()
        assert info.get("seedChosen") == (1 if seed else None)
        verdict = eventually(lambda rain=rain: cli(node, "rain", "verify", rain))
        assert ("creator chose the seed" in verdict) == bool(seed)
        assert json.loads(cli(node, "rain", "verify", rain, "--json"))["seedChosen"] == bool(seed)


def test_a_draw_takes_no_seed(start_node):
    node = start_node()
    terms = ["--amount", "5", "--count", "1", "--seed", "ab" * 32]
    cli(node, "rain", "create", "plain", *terms)
    result = downpour("rain", "create", "r", *terms, "--draw", "9s", "--admin", node.ready["admin"])
    reply = wallets.attempt(node, "STOCK.CREATE", "s", "UNITS", 1, "DRAW", 9, "SEED", "ab" * 32)
    assert "leave SEED out" in result.stderr
    assert "SEED" in str(reply) and reply != "OK"


@pytest.mark.long
def test_draws_of_0_3_0_finish_and_verify_after_an_upgrade(directory, make_node):
    site, recorded = thaw(Fixture("cluster", 20), directory, make_node)
    node = site.nodes[0]
    assert wallets.attempt(node, "RAIN.EXTEND", recorded["draws"][0], "k", 60).code == "BADARG"
    site.stop()
    site.clock.shift(site.shift_ms + 24 * HOUR_MS)
    site.start()
    command(node, "RAIN.CREATE", "new", "AMOUNT", 500, "COUNT", 5, "DRAW", 600)
    grab(node, "new")
    draw_now(node, "RAIN", "new")
    for rain in (*recorded["draws"], "new"):
        wait_for(lambda rain=rain: command(node, "RAIN.INFO", rain)["granted"], 5, "the draw")
        reveal(node, rain)
        found = verdict(node, "rain", "verify", rain)
        assert (found["winners"], found["undrawn"], found["salted"]) == (5, 0, rain == "new")
    eventually(lambda: cli(node, "audit"))
