"""User ids that are text: every entrance, restarts, clusters, stores, events and the audit."""

import contextlib
import json
import sqlite3
from urllib.parse import quote

import pytest

import tokens
from cluster import Cluster, free_ports
from node import downpour, eventually
from resp import Failure
from servers import MariaDB, Redis, wait_for_lag
from test_released_data import unpack

OPENID = "oXk3a5Lq9ZtYbW0cVdE1fGhIjK_m"
# Among them are pairs that a careless comparison takes for one user.
USERS = [
    OPENID, OPENID.lower(), "3f2b8c1e-9d4a-4e7b-8a61-0c5d2e9f7b13", "auth0|5f7c8ec7", "张三",
    "🧧" * 32, "u" * 128, "a", "a ", "a\0", "\ufeffa", "\u00e9", "e\u0301", "+7", "7",
    "18446744073709551616", "o'; DROP TABLE claims; --", 'q"\\\r\n/%41&user=+']
ARCHIVE = {"DOWNPOUR_ARCHIVE_AFTER": "200ms", "DOWNPOUR_ARCHIVE_ORDERS_AFTER": "200ms"}


class Store:
    """A SQLite file or a MariaDB database, read with the same SQL."""

    def __init__(self, path, maria=None):
        self.path, self.maria = path, maria
        self.url = maria.url if maria else f"sqlite:{path}"

    def sql(self, text):
        """The rows, each value as a string."""
        if self.maria:
            return self.maria.sql(text, "dp")
        with contextlib.closing(sqlite3.connect(self.path, timeout=30)) as database, database:
            return [[str(value) for value in row] for row in database.execute(text)]

    def wait_for(self, users):
        """Waits for a claim and a payment of each user."""
        def arrived():
            counts = "SELECT (SELECT count(*) FROM claims), (SELECT count(*) FROM payments)"
            return self.sql(counts) == [[str(len(users))] * 2]
        eventually(arrived, 120, "the rows of all users")

    def users(self, table, column):
        """By user: the value of a column."""
        rows = self.sql(f"SELECT user_text IS NULL, user, hex(user_text), {column} FROM {table}")
        found = {number if numeric == "1" else bytes.fromhex(text).decode(): value
                 for numeric, number, text, value in rows}
        assert len(found) == len(rows)
        if table.startswith("v1_"):
            assert not self.sql(f"SELECT 1 FROM {table} WHERE (user IS NULL) = (user_text IS NULL)")
        return found


@pytest.fixture(params=["sqlite", pytest.param("mariadb", marks=pytest.mark.long)])
def store(request, directory):
    if request.param == "sqlite":
        yield Store(directory / "store.sqlite")
        return
    server = MariaDB(directory / "maria", free_ports(1)[0]).start()
    yield Store(None, server)
    server.kill()


def ask(connection, *words):
    """Retries while a shard moves or the store catches up, as clients do."""
    def reply():
        try:
            return [connection.call(*words)]
        except Failure as failure:
            assert failure.code in ("TRYAGAIN", "UNKNOWN"), failure.text
            raise AssertionError(failure.text) from failure
    return eventually(reply, 40, f"a reply to {words}")[0]


def admin(node, path):
    response = node.request("GET", path, listener="admin")
    assert response.status == 200, response.body
    return response.json()


def create(connection, count):
    ask(connection, f"RAIN.CREATE rain AMOUNT {count * 100} COUNT {count} SLICES 8")
    ask(connection, f"STOCK.CREATE sku UNITS {count} PRICE 100 HOLD 3600 SLICES 4")


def take(connection, users):
    """Each user grabs and buys. Returns, by user, the grab's result and the order."""
    won = {}
    for user in users:
        grab = ask(connection, "RAIN.GRAB", "rain", user)
        order = ask(connection, "STOCK.RESERVE", "sku", user, 1, "r")
        assert (grab[0], order[0]) == ("granted", "reserved"), user
        assert ask(connection, "ORDER.PAY", order[1], "p") == ["paid"]
        won[user] = (grab[1:], order[1])
    return won


def check(node, won):
    """Each user gets the same results again, and owns the order."""
    with node.resp() as connection:
        for user, (prize, order) in won.items():
            assert ask(connection, "RAIN.GRAB", "rain", user) == ["repeat", *prize], user
            assert len(ask(connection, "RAIN.CLAIMS", "rain", user)) == 1
            assert ask(connection, "STOCK.RESERVE", "sku", user, 1, "r")[:2] == ["repeat", order]
            assert [row[0] for row in ask(connection, "STOCK.ORDERS", "sku", user)] == [order]
            info = ask(connection, "ORDER.INFO", order)
            assert info[info.index("user") + 1] == user


def audit(store, *nodes):
    """Stops the nodes first: the audit reads the unused space of open segments too."""
    for node in nodes:
        if node.alive():
            assert node.stop() == 0
    data = [word for node in nodes for word in ("--data", node.data)]
    return downpour("audit", *data, "--store", store.url, timeout=120)


def test_text_users_survive_a_crash_a_restart_and_the_archive(start_node, store):
    node = start_node(env={"DOWNPOUR_STORE_URL": store.url, **ARCHIVE})
    connection = node.resp()
    create(connection, len(USERS))
    won = take(connection, USERS)
    assert connection.call("RAIN.GRAB rain 7")[0] == "repeat"
    assert connection.call("RAIN.GRAB rain latecomer")[0] == "soldout"
    node.kill()
    check(node.start(), won)
    assert node.stop() == 0
    check(node.start(), won)

    connection = node.resp()
    connection.call("RAIN.CLOSE rain")
    connection.call("STOCK.CLOSE sku")
    eventually(lambda: connection.mapping("RAIN.INFO rain")["archived"] == 8
               and connection.mapping("STOCK.INFO sku")["archived"] == 4, 30, "the archive")
    check(node, won)
    order = won[OPENID][1]
    assert ask(connection, "ORDER.REFUND", order, "back", 40) == ["refunded"]
    # The reply comes once the store has the refund.
    assert "paid" in ask(connection, "ORDER.INFO", order)
    assert store.users("v1_orders", "order_id") == {user: won[user][1] for user in USERS}

    # The numeric user whose id stands beside the text in the store is a different user.
    namesake = store.users("claims", "user")[OPENID]
    assert ask(connection, "RAIN.CLAIMS", "rain", namesake) == []
    assert ask(connection, "STOCK.ORDERS", "sku", namesake) == []
    assert admin(node, f"/v1/users/{namesake}/claims")["claims"] == []
    for user, status in ((OPENID, 200), (namesake, 404), ("a", 404)):
        assert node.as_user(user, "GET", f"/v1/orders/{order}").status == status


def test_the_store_events_history_and_audit_have_the_text(start_node, store):
    node = start_node(
        env={"DOWNPOUR_STORE_URL": store.url, "DOWNPOUR_EXTRA_EVENTS": "rain.claimed"})
    connection = node.resp()
    create(connection, len(USERS))
    won = take(connection, USERS)
    store.wait_for(won)
    amounts = {user: str(prize[0]) for user, (prize, _) in won.items()}
    assert store.users("v1_claims", "amount") == amounts
    assert store.users("v1_users", "claimed_amount") == amounts
    assert store.sql("SELECT count(*) FROM claims WHERE user_text = 'a'") == [["1"]]
    events = [json.loads(bytes.fromhex(row[0]))
              for row in store.sql("SELECT hex(event) FROM v1_events")]
    for kind in ("rain.claimed", "order.reserved", "order.paid"):
        assert sorted(one["data"]["user"] for one in events if one["type"] == kind) == sorted(USERS)

    assert sorted(row[0] for row in admin(node, "/v1/rains/rain/claims")["claims"]) == sorted(USERS)
    for user, (prize, order) in won.items():
        name = quote(user, safe="")
        assert [one["fen"] for one in admin(node, f"/v1/users/{name}/claims")["claims"]] == [
            prize[0]]
        assert [one["order"] for one in admin(node, f"/v1/users/{name}/orders")["orders"]] == [
            order]
        assert [row[1] for row in admin(node, f"/v1/rains/rain/claims?user={name}")] == [prize[0]]
        assert admin(node, f"/v1/orders/{order}")["user"] == user

    assert audit(store, node).returncode == 0
    store.sql("UPDATE claims SET user_text = 'mallory' WHERE user_text = 'auth0|5f7c8ec7'")
    store.sql(f"UPDATE orders SET user_text = NULL WHERE user_text = '{OPENID}'")
    result = audit(store, node)
    assert result.returncode == 1
    for text in ('"auth0|5f7c8ec7"', '"mallory"', f'"{OPENID}"'):
        assert text in result.stdout, result.stdout


def test_events_in_redis_have_the_text(start_node, directory):
    server = Redis(directory / "redis", free_ports(1)[0]).start()
    try:
        node = start_node(env={"DOWNPOUR_REDIS_URL": server.url})
        connection = node.resp()
        create(connection, len(USERS))
        take(connection, USERS)
        eventually(lambda: server.client.xlen("downpour:events") == 2 * len(USERS), 120, "events")
        events = [json.loads(fields["event"])
                  for _, fields in server.client.xrange("downpour:events")]
        assert {one["data"]["user"] for one in events} == set(USERS)
    finally:
        server.kill()


def test_a_token_or_a_header_names_the_same_user_as_resp(start_node, make_node):
    plain = start_node()
    signed = make_node(name="signed", env={"DOWNPOUR_TOKEN_KEY": tokens.KEY}).start()
    trace = {"traceparent": "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"}
    for node, headers in ((plain, lambda user: {"X-User": user.encode()}),
                          (signed, lambda user: tokens.bearer(tokens.user_token(user)))):
        connection = node.resp()
        create(connection, 10)
        for user, more in ((OPENID, {}), ("张三", trace)):
            own = headers(user)
            grab = node.request("POST", "/v1/rains/rain/grab", own).json()
            assert connection.call("RAIN.GRAB", "rain", user)[:2] == ["repeat", grab["amount"]]
            assert len(node.request("GET", "/v1/rains/rain/claims", own).json()["claims"]) == 1
            assert node.request("GET", "/v1/rains/rain", own).status == 200
            order = node.request(
                "POST", "/v1/stock/sku/reserve", {**own, **more, "Idempotency-Key": "k"},
                {"qty": 1}).json()["order"]
            path = f"/v1/orders/{order}"
            assert node.request("GET", path, own).json()["user"] == user
            for other in ("mallory", "0"):
                assert node.request("POST", f"{path}/cancel", headers(other)).status == 404
            assert node.request("POST", f"{path}/cancel", own).json()["outcome"] == "cancelled"


@pytest.mark.parametrize("user", [b"u" * 129, b"caf\xe9", b"\xed\xa0\x80"],
                         ids=["too long", "Latin-1", "a surrogate"])
def test_what_is_not_a_user_gets_a_clear_error(shared, user):
    rule = "a user is 1-128 bytes of UTF-8 text"
    with shared.resp() as connection:
        for command in ("RAIN.GRAB", "RAIN.CLAIMS", "STOCK.ORDERS", "SHARDS"):
            with pytest.raises(Failure, match=f"BADARG {rule}"):
                connection.call(command, "rain", user)
    for response in (
            shared.request("POST", "/v1/rains/rain/grab", {"X-User": user}),
            shared.request("GET", f"/v1/users/{quote(user)}/claims", listener="admin"),
            shared.request("GET", f"/v1/rains/rain/claims?user={quote(user)}", listener="admin")):
        assert (response.status, response.json()["detail"]) == (400, rule)


@pytest.mark.long
def test_any_node_serves_a_text_user_without_an_arbiter(directory, make_node):
    cluster = Cluster(directory, make_node).start()
    connection = cluster.nodes["n1"].resp()
    create(connection, len(USERS))
    won = take(connection, USERS)
    cluster.nodes["n2"].kill()
    cluster.nodes["n2"].start()
    cluster.wait_linked()
    places = []
    for node in cluster.nodes.values():
        check(node, won)
        with node.resp() as other:
            places.append([other.call("SHARDS", "rain", user) for user in USERS])
    assert places[0] == places[1] == places[2]
    assert len({str(place) for place in places[0]}) > 1


@pytest.mark.long
def test_text_users_survive_a_failover(directory, make_node, store):
    cluster = Cluster(directory, make_node, replicas=2, shards=16, store=store.url).start()
    cluster.wait_settled()
    users = USERS + [f"wx-{number}" for number in range(30)]
    connection = cluster.nodes["n1"].resp()
    create(connection, len(users))
    won = take(connection, users)
    cluster.nodes["n2"].kill()
    check(cluster.nodes["n3"], won)
    cluster.nodes["n2"].start()
    cluster.wait_linked()
    cluster.wait_settled()
    cluster.nodes["n1"].kill()
    check(cluster.nodes["n2"], won)
    store.wait_for(won)
    assert set(store.users("claims", "amount")) == set(users)
    result = audit(store, *cluster.nodes.values())
    assert result.returncode == 0, result.stdout


def test_the_pools_of_0_1_0_take_text_users_after_an_upgrade(make_node):
    node, _ = unpack(make_node)
    # The release's users were the numbers below 30.
    users = [user for user in USERS if user != "7"]

    def tap():
        with node.start().resp() as connection:
            return [(ask(connection, "RAIN.GRAB", "open", user)[:3],
                     ask(connection, "STOCK.RESERVE", "kettle", user, 1, "r")[:2])
                    for user in users]

    won = tap()
    assert {(grab[0], order[0]) for grab, order in won} == {("granted", "reserved")}
    node.kill()
    assert tap() == [(["repeat", *grab[1:]], ["repeat", order[1]]) for grab, order in won]
    wait_for_lag([node])
    store = Store(node.data / "store.sqlite")
    assert set(store.users("v1_users", "claims")) == {*users, *map(str, range(30))}
    assert audit(store, node).returncode == 0
