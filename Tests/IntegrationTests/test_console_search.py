"""The file of accounts, the lists that the console reads from the store, and the command line."""

import base64
import signal
from urllib.parse import quote

import pytest

from cluster import free_ports
from console import PASSWORD, account_line
from node import downpour, eventually
from resp import encode
from rooms import command, wait_for
from servers import MariaDB


def admin(node, path, body=None, **headers):
    method = "GET" if body is None else "POST"
    return node.request(method, f"/v1/{path}", headers, body, listener="admin")


def test_sighup_changes_roles_and_ends_sessions_and_a_bad_file_changes_nothing(
        directory, start_node):
    file, line = directory / "accounts", account_line("ada", "viewer")
    file.write_text(line, encoding="utf-8-sig")
    node = start_node(env={"DOWNPOUR_ADMIN_ACCOUNTS_FILE": str(file)})
    basic = "Basic " + base64.b64encode(f"ada:{PASSWORD}".encode()).decode()
    token = "Bearer " + admin(node, "session", {}, Authorization=basic).json()["token"]

    def transfer():
        body = {"from": "external:bank", "to": "user:7", "fen": 250, "request": "a"}
        return admin(node, "transfers", body, Authorization=token, **{"X-Actor": "eve"}).status

    def reload(text):
        file.write_text(text)
        node.signal(signal.SIGHUP)

    assert transfer() == 403
    reload(line.replace("viewer", "viewer, Finance"))
    eventually(lambda: transfer() == 200)
    eventually(lambda: "actor=ada fen=250 listener=admin payee=user:7" in node.log())
    reload(line + "bo:operator:my-password")
    eventually(lambda: "line 2" in node.log())
    assert transfer() == 200 and "my-password" not in node.log()
    reload("# " + line)
    eventually(lambda: transfer() == 401)
    assert admin(node, "status").status == 401


@pytest.fixture(params=["sqlite", pytest.param("mariadb", marks=pytest.mark.long)])
def node(request, directory, start_node):
    if request.param == "sqlite":
        return start_node()
    maria = MariaDB(directory / "maria", free_ports(1)[0]).start()
    request.addfinalizer(maria.kill)
    return start_node(env={"DOWNPOUR_STORE_URL": maria.url})


def test_lists_are_sorted_filtered_and_paged_without_gaps(node):
    def pages(path, key="ids"):
        rows, cursor = [], ""
        while cursor != "0":
            page = admin(node, f"{path}&count=2&cursor={cursor}").json()
            rows, cursor = rows + page.get(key, []), page.get("cursor", "0")
        return rows

    with node.resp() as resp:
        for sku, price in {"a1": 5, "a2": 5, "a3": 5, "b1": 9, "b2": 1}.items():
            resp.call(f"STOCK.CREATE {sku} UNITS 9 PRICE {price}")
        resp.call("STOCK.CLOSE a2")
        orders = [resp.call(f"STOCK.RESERVE b1 {user} 1 r")[1] for user in range(5)]
        resp.call(f"ORDER.PAY {orders[2]} p-1")
    eventually(lambda: pages("search/stock?sort=largest") == ["b1", "a3", "a2", "a1", "b2"])
    eventually(lambda: pages("search/stock?state=active&text=a") == ["a3", "a1"])
    eventually(lambda: [o["user"] for o in pages("stock/b1/orders?state=paid", "orders")] == ["2"])
    eventually(lambda: sorted(o["order"] for o in pages("stock/b1/orders?", "orders"))
               == sorted(orders))
    assert admin(node, "search/payments?id=p-1").json()["payments"][0]["order"] == orders[2]

    for sku, title, status in [("b2", "龙井 100% Tea 🍵", 200), ("c", "x", 404), ("a1", "\n", 400)]:
        assert admin(node, f"stock/{sku}/title", {"title": title}, **{"X-Actor": "林".encode()}
                     ).status == status
    for text, found in {"井": ["b2"], "% tea": ["b2"], "_": [], "' OR 1": []}.items():
        assert pages(f"search/stock?text={quote(text)}") == found
    eventually(lambda: [row["result"] for row in pages(f"actions?actor={quote('林')}", "actions")]
               == ["bad-request", "not-found", "ok"])


def test_support_finds_a_cart_by_its_note_and_what_its_user_may_still_get(node):
    command(node, "GROUP.SET show WINS 3")
    for sku in "ab":
        command(node, f"STOCK.CREATE {sku} UNITS 9 LIMIT 5 PRICE 1 GROUP show")
    lines = command(node, "CART.RESERVE", "ann", "r", "a=1,b=1", "NOTE", "订单 7")[4]
    command(node, "CART.RESERVE", "bo", "r", "a=1", "NOTE", "订单 70")

    def found(note):
        orders = admin(node, f"search/orders?note={quote(note)}").json().get("orders", [])
        return sorted(one["order"] for one in orders)

    eventually(lambda: found("订单 7") == lines and found("订单 70"))
    assert found("订单") == [] and admin(node, "search/orders?note=").status == 400
    assert admin(node, "stock/a/standing?user=ann").json()["limits"] == [
        {"name": "wins", "value": 3, "left": 1}, {"name": "limit", "value": 5, "left": 4}]


def test_a_room_is_found_once_by_its_title_or_its_id(node):
    def found(text):
        rooms = admin(node, f"search/shows?text={quote(text)}").json().get("rooms", [])
        return sorted(room["id"] for room in rooms)

    for room, title in {"tea1": "Tea 春茶", "tea2": "瓷器", "hall": "green tea"}.items():
        command(node, "ROOM.OPEN", room, "HOST", room, "TITLE", title)
    eventually(lambda: found("tea") == ["hall", "tea1", "tea2"], 60, "the rooms")
    assert found("春") == ["tea1"]


@pytest.mark.long
def test_a_form_is_offered_the_wallets_of_its_user_and_all_groups(start_node):
    node = start_node(env={"DOWNPOUR_ADMIN_ACCOUNTS": account_line("lin", "campaigns")
                           + account_line("fay", "finance")})

    def listed(kind, name):
        basic = base64.b64encode(f"{name}:{PASSWORD}".encode()).decode()
        return admin(node, f"search/{kind}", Authorization=f"Basic {basic}").json()[kind]

    for wallet in "merchant:shop", "merchant:shop2", "platform:orders", "platform:ads", "user:1":
        command(node, f"WALLET.TRANSFER external:bank {wallet} 5 {wallet}")
    wait_for(lambda: [one["wallet"] for one in listed("wallets", "fay")],
             ["platform:ads", "merchant:shop", "merchant:shop2"], "the wallets")
    assert listed("wallets", "lin") == [{"wallet": "merchant:shop", "balance": 5}]

    names = [f"g{number:03}" for number in range(110)]
    with node.resp() as resp:
        for name in names[:3]:
            resp.call("GROUP.SET", name, "SLICES", 4)
        resp.call("GROUP.DROP", names[0])
        assert listed("groups", "lin") == names[1:3]
        resp.send(b"".join(encode("GROUP.SET", name) for name in names))
        assert [resp.read() for _ in names] == ["OK"] * 110
    found = listed("groups", "lin")
    assert len(set(found)) == 100 and set(found) < set(names)


def test_the_command_line_suggests_takes_durations_and_names_the_console(start_node):
    for typed, meant in {"rian list": "rain", "wallet tranfer": "wallet transfer"}.items():
        result = downpour(*typed.split())
        assert result.returncode == 64 and f"Did you mean 'downpour {meant}'?" in result.stderr
    node = start_node("--cores", "auto")
    url = f"http://127.0.0.1:{node.port('admin')}"
    eventually(lambda: f"console={url}/" in node.log())
    assert downpour("room", "set", "lobby", "--slow", "30s", "--admin", url).returncode == 0
    assert admin(node, "rooms/lobby").json()["slow"] == 30_000
    assert downpour("room", "mute", "lobby", "7", "1500ms", "--admin", url).returncode == 64
    assert downpour("timer", "set", "soon", "--at", "+5h", "--admin", url).returncode == 0
    assert admin(node, "timers/soon").json()["next"] > admin(node, "clock").json()["timeMs"]


def test_the_log_has_an_amount_that_was_given_in_yuan(start_node):
    node = start_node()
    transfer = {"from": "external:bank", "to": "user:7", "fen": "¥19.90", "request": "a"}
    assert admin(node, "transfers", transfer, **{"X-Actor": "fay"}).status == 200
    assert eventually(lambda: admin(node, "actions").json().get("actions"))[0]["fen"] == 1990
