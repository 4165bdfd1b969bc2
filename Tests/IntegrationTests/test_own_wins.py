"""A team with its own books: the installation's id, wins' keys, totals and closed pools."""

import json
import re
import shutil
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

import test_retired
from backups import back_up, succeeds
from cluster import NAMES, Cluster
from coordination import store_rows
from node import downpour, eventually
from recovery import record_loss
from resp import Failure
from rooms import command
from servers import wait_for_lag
from sinks import Receiver
from test_released_data import unpack
from test_retired import metric, pipe

maria = test_retired.maria
CLAIMS = {"DOWNPOUR_EXTRA_EVENTS": "rain.claimed"}
RAIN = "RAIN.CREATE r AMOUNT 1000 COUNT 10 SLICES 4"


@pytest.fixture
def receiver():
    with Receiver() as started:
        yield started


def status(node):
    return node.request("GET", "/v1/status", listener="admin").json()


def events(node):
    """Every event in the store, as a new consumer group gets it."""
    wait_for_lag([node])
    command(node, "EVENTS.DROP all")
    found = []
    while page := command(node, "EVENTS.READ all COUNT 1000"):
        found += [json.loads(text) for _, text in page]
    return sorted(found, key=lambda event: [int(part) for part in event["id"].split("-")])


def data(found, kind):
    return [event["data"] for event in found if event["type"] == kind]


def win(node, users=("ann", "7")):
    command(node, RAIN)
    return {user: command(node, "RAIN.GRAB", "r", user)[1] for user in users}


def keys(found):
    return {one["user"]: one["grantKey"] for one in data(found, "rain.claimed")}


def remove_store(node):
    assert node.stop() == 0
    for file in node.data.glob("store.sqlite*"):
        file.unlink()


def test_two_installations_share_no_key_and_each_keeps_its_own_in_a_new_store(make_node):
    seen = []
    for name in "pilot", "real":
        node = make_node(name=name, env=CLAIMS).start()
        win(node)
        found = events(node)
        source = "/downpour/" + status(node)["installation"]["id"]
        assert re.fullmatch("/downpour/[0-9a-f]{16}", source)
        assert {event["source"] for event in found} == {source}
        assert [json.loads(text) for text, in store_rows(
            node, "SELECT event FROM v1_events ORDER BY entry_id")] == found
        assert all(re.fullmatch("[0-9a-f]{32}", key) for key in keys(found).values())
        assert keys(found) == dict(store_rows(
            node, "SELECT coalesce(user_text, user) || '', grant_key FROM v1_claims"))
        grants = node.request("GET", "/v1/rains/r/grants", listener="admin").json()["grants"]
        assert {grant["user"]: grant["grantKey"] for grant in grants} == keys(found)
        seen += [source, *keys(found).values()]
    assert len(set(seen)) == 6

    # The loss of one copy of the id changes no event.
    remove_store(node)
    node.start()
    eventually(lambda: events(node) == found)
    assert node.stop() == 0
    (node.data / "installation").write_text("damaged")
    command(node.start(), "RAIN.GRAB r bo")
    eventually(lambda: [event["source"] for event in events(node)] == [source] * 3)


def test_an_installation_of_an_earlier_release_keeps_the_plain_source(make_node):
    node = make_node(env=CLAIMS).start()
    remove_store(node)
    # Release 0.7.0 wrote this for an installation whose id is not in its events.
    (node.data / "installation").write_text("1 4611686018427387905 0 1700000000000 1\n")
    win(node.start())
    found = events(node)
    assert {event["source"] for event in found} == {"/downpour"} and len(keys(found)) == 2
    remove_store(node)
    node.start()
    eventually(lambda: events(node) == found)


@pytest.mark.long
def test_a_restore_keeps_the_id_and_issues_no_key_again(directory, make_node):
    node = make_node(env=CLAIMS).start()
    win(node, ["ann"])
    wait_for_lag([node])
    back_up(node, directory / "backup")
    command(node, "RAIN.GRAB r bo")
    before = events(node)
    node.kill()
    restored = make_node(name="restored", env=CLAIMS)
    restored.directory.mkdir()
    succeeds("restore", directory / "backup", "--data", restored.data)
    command(restored.start(), "RAIN.RESUME r")
    command(restored, "RAIN.GRAB r bo")
    after = events(restored)
    assert {event["source"] for event in after} == {before[0]["source"]} != {"/downpour"}
    assert keys(after)["ann"] == keys(before)["ann"] and keys(after)["bo"] != keys(before)["bo"]


def test_a_prize_has_the_key_of_its_claim_and_pools_end_with_their_totals(start_node):
    node = start_node(env=CLAIMS)
    command(node, "RAIN.CREATE gift AMOUNT 500 COUNT 1 TIERS 1x500=phone")
    command(node, "RAIN.GRAB gift cy")
    won = win(node)
    command(node, "STOCK.CREATE s UNITS 9 PRICE 5 SLICES 3 LIMIT 2")
    command(node, "ORDER.PAY", command(node, "STOCK.RESERVE s ann 2 a")[1], "p")
    for line in "RAIN.CLOSE gift", "RAIN.CLOSE r", "STOCK.CLOSE s":
        command(node, line)
    eventually(lambda: len(data(found := events(node), "rain.settled")) == 2
               and data(found, "stock.closed"))
    node.kill()
    found = events(node.start())
    assert [one["grantKey"] for one in data(found, "rain.prize")] == [keys(found)["cy"]]
    assert data(found, "stock.closed") == [
        {"sku": "s", "units": 9, "sold": 2, "returned": 7, "quarantined": 0}]
    fen = sum(won.values())
    assert sorted(data(found, "rain.settled"), key=str) == [
        {"rain": rain, "granted": granted, "grantedFen": paid, "returned": returned,
         "returnedFen": rest, "quarantined": 0, "quarantinedFen": 0}
        for rain, granted, paid, returned, rest in [("gift", 1, 500, 0, 0),
                                                    ("r", 2, fen, 8, 1000 - fen)]]
    ends = [event for event in found if event["subject"] == "r" and event["type"] != "rain.claimed"]
    assert [event["type"] for event in ends] == ["rain.closed", "rain.settled"]
    assert ends[0]["data"] == {"rain": "r"}
    audit = downpour("audit", "--admin", f"http://127.0.0.1:{node.port('admin')}")
    assert audit.returncode == 0, audit.stdout + audit.stderr


def test_quarantined_packets_are_neither_granted_nor_returned(start_node):
    node = start_node()
    command(node, "RAIN.CREATE r AMOUNT 1000 COUNT 10 SLICES 1 DURABILITY memory")
    fen = command(node, "RAIN.GRAB r ann")[1]
    eventually(lambda: store_rows(node, "SELECT 1 FROM v1_claims"))
    node.kill()
    command(node.start(), "RAIN.CLOSE r")
    assert eventually(lambda: data(events(node), "rain.settled")) == [
        {"rain": "r", "granted": 1, "grantedFen": fen, "returned": 0, "returnedFen": 0,
         "quarantined": 9, "quarantinedFen": 1000 - fen}]


@pytest.mark.long
def test_totals_do_not_return_what_a_slice_may_have_given_before_its_disk_was_lost(
        directory, start_node):
    store = directory / "shared.sqlite"
    node = start_node("--shards", "4", env=CLAIMS | {"DOWNPOUR_STORE_URL": f"sqlite:{store}"})
    command(node, "RAIN.CREATE r AMOUNT 100000 COUNT 1000 SLICES 4")
    command(node, "STOCK.CREATE s UNITS 1000 SLICES 4")

    def take(users):
        for user in users:
            command(node, "ORDER.PAY", command(node, "STOCK.RESERVE", "s", user, 1, "r")[1], "p")
        return sum(command(node, "RAIN.GRAB", "r", user)[1] for user in users)

    stored_fen = take(range(10))
    wait_for_lag([node])
    with closing(sqlite3.connect(store, timeout=20, isolation_level=None)) as lagging:
        lagging.execute("BEGIN IMMEDIATE")
        lost_fen = take(range(10, 30))
        node.kill()
    shutil.rmtree(node.data)
    record_loss(node).start()
    for line in "RAIN.CLOSE r", "STOCK.CLOSE s":
        command(node, line)
    [rain] = eventually(lambda: data(events(node), "rain.settled"))
    [sale] = eventually(lambda: data(events(node), "stock.closed"))
    assert (rain["granted"], rain["grantedFen"], sale["sold"]) == (10, stored_fen, 10)
    assert min(rain["quarantined"], sale["quarantined"]) >= 20
    assert rain["quarantinedFen"] >= lost_fen
    assert rain["returnedFen"] + rain["quarantinedFen"] == 100_000 - stored_fen
    assert [one["returned"] + one["quarantined"] for one in (rain, sale)] == [990, 990]
    assert (rain["returned"], rain["returnedFen"], sale["returned"]) == (0, 0, 0)


def test_a_closed_pool_is_not_created_again(start_node):
    node = start_node(env={"DOWNPOUR_ARCHIVE_AFTER": "1s", "DOWNPOUR_ARCHIVE_ORDERS_AFTER": "1s"})
    command(node, "GROUP.SET g WINS 5")
    creations = [RAIN, "RAIN.CREATE small AMOUNT 5 COUNT 1", "STOCK.CREATE 1001 UNITS 5",
                 "RAIN.CREATE grouped AMOUNT 5 COUNT 1 GROUP g"]
    for line in creations:
        for request in " REQUEST first", " REQUEST second", "":
            assert command(node, line + request) == "OK"
    assert "warnings" not in status(node)
    for line in creations:
        command(node, line.split()[0].replace("CREATE", "CLOSE"), line.split()[1])

    def check():
        for line in creations:
            assert command(node, line + " REQUEST first") == "OK"
            for request in " REQUEST second", "":
                with pytest.raises(Failure, match=f"EXISTS .* '{line.split()[1]}' is closed"):
                    command(node, line + request)
        for request, code in ("first", 200), ("second", 409):
            body = json.dumps({"sku": "1001", "units": 5, "request": request})
            assert node.request("POST", "/v1/stock", body=body, listener="admin").status == code

    check()
    eventually(lambda: [metric([node], f"downpour_retired_{kind}_total")
                        for kind in ("rains", "skus")] == [3, 1], 40)
    check()
    assert node.stop() == 0
    node.start()
    check()


def test_groups_and_sinks_that_name_unwritten_events_are_rejected(make_node, receiver):
    hook = {"DOWNPOUR_WEBHOOKS": f"a {receiver.url} {receiver.secret} events=gift.sent"}
    chat = {"DOWNPOUR_EXTRA_EVENTS": "chat.sent"}
    node = make_node(env=chat).start()
    assert command(node, "EVENTS.SET pay TYPES chat.sent") == 1
    assert node.stop() == 0

    node.env = hook
    node.launch()
    assert node.wait() == 78 and "--extra-events gift.sent" in node.log()
    node.env = {}
    node.start()
    [warning] = eventually(lambda: status(node).get("warnings"))
    assert warning.startswith("group pay names chat.sent")
    for line in "EVENTS.SET new TYPES order.paid,chat.*", "EVENTS.READ pay TYPES chat.sent":
        with pytest.raises(Failure, match=r"BADARG .* start the nodes with --extra-events"):
            command(node, line)
    assert command(node, "EVENTS.SET new TYPES rain.claimed,rain.settled,stock.closed") == 1
    assert node.stop() == 0
    node.env = chat
    assert command(node.start(), "EVENTS.READ pay TYPES chat.sent") == []
    assert "warnings" not in status(node)


def queries_of_one_day():
    page = (Path(__file__).parents[2] / "Sources/Manual/reference/Store.md").read_text()
    block = re.search(r"### One day.*?```sql\n(.*?);\n```", page, re.S)[1]
    return block.replace("@from_ms", "1000").replace("@to_ms", "1010").split(";\n")


def test_the_manuals_queries_of_one_day_scan_no_table(start_node):
    node = start_node()
    with closing(sqlite3.connect(node.data / "store.sqlite")) as store:
        for query in queries_of_one_day():
            plan = [row[3] for row in store.execute("EXPLAIN QUERY PLAN " + query)]
            assert any("SEARCH" in step for step in plan), plan
            assert not any("SCAN" in step for step in plan), plan


@pytest.mark.long
def test_nodes_agree_on_the_id_in_mariadb(directory, make_node, maria):
    cluster = Cluster(directory, make_node, replicas=2, cores=1, shards=8,
                      env=CLAIMS | {"DOWNPOUR_STORE_URL": maria.url}).start()
    nodes = [cluster.nodes[name] for name in NAMES]
    pipe(nodes[0], [RAIN.split()])
    won = pipe(nodes[1], [("RAIN.GRAB", "r", user) for user in range(6)])
    pipe(nodes[2], [("RAIN.CLOSE", "r")])
    eventually(lambda: maria.sql("SELECT 1 FROM outbox WHERE type = 'rain.settled'", "dp"))
    wait_for_lag(nodes)
    found = events(nodes[0])
    [source] = {status(node)["installation"]["source"] for node in nodes}
    assert {event["source"] for event in found} == {source} != {"/downpour"}
    assert {json.loads(text)["source"] for text, in maria.sql("SELECT event FROM v1_events", "dp")
            } == {source}
    assert keys(found) == dict(maria.sql("SELECT user, grant_key FROM v1_claims", "dp"))
    assert data(found, "rain.settled")[0]["grantedFen"] == sum(reply[1] for reply in won)

    history = "FROM seq_1_to_5000"
    maria.sql(f"""
        INSERT INTO rains (pool, kind, count, amount, min_amount, max_amount, user_limit, state,
            durability, slices, commitment, closed_at)
        SELECT seq, 'luck', 1, 1, 1, 1, 1, 'closed', 'journal', 1, '', 1 {history};
        INSERT INTO claims (grant_id, pool, user, packet, amount, granted_at)
        SELECT (99 << 48) + seq, seq, 1, 0, 1, 1 {history};
        INSERT INTO orders (order_id, sku, slice, user, qty, price, state, reserved_at, expires_at,
            paid_fen, refunded_fen, restocked)
        SELECT seq, 's', 0, 1, 1, 1, 'paid', 1, 1, 1, 0, 0 {history};
        INSERT INTO payments SELECT seq, seq, seq, 1, 'captured', 1, 0 {history};
        INSERT INTO refunds SELECT seq, seq, seq, 1, 0, 1, NULL {history};
        ANALYZE TABLE rains, claims, orders, payments, refunds""", "dp")
    for query in queries_of_one_day():
        for step in maria.sql("EXPLAIN " + query, "dp"):
            # A subquery that the planner has already answered reads no table.
            assert step[2] == "NULL" or int(step[8]) < 100, (query, step)


def test_an_upgrade_from_0_1_0_keeps_the_source_and_then_gives_wins_their_keys(make_node):
    node, _ = unpack(make_node)
    wait_for_lag([node.start()])
    command(node, "RAIN.GRAB open after")
    command(node, "RAIN.CLOSE open")
    eventually(lambda: store_rows(
        node, "SELECT 1 FROM outbox WHERE type = 'rain.settled' AND subject = 'open'"))
    found = [event for event in events(node) if event["subject"] == "open"]
    assert {event["source"] for event in found} == {"/downpour"}
    wins = data(found, "rain.claimed")
    keyed = {one["user"]: one["grantKey"] for one in wins if "grantKey" in one}
    # The release has stored 20 wins without keys. Ten more were only in its journal.
    assert keyed.keys() == {"after", *map(str, range(20, 30))}
    assert len(wins) == data(found, "rain.settled")[0]["granted"] == 31
    assert keyed == dict(store_rows(
        node, "SELECT coalesce(user_text, '' || user), grant_key FROM v1_claims"
              " WHERE grant_key IS NOT NULL"))
