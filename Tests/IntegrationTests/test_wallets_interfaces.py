"""Wallets beyond their commands: history, phones, the admin API, the CLI and roles."""

from urllib.parse import quote

from coordination import ACCOUNTS, SLACK_MS, admin, api, cli, now_ms
from operators import operate
from resp import Failure, encode
from rooms import command, wait_for
from wallets import await_balances, await_postings, fund, hold, info, phone, rejection, reserve

pytest_plugins = ["wallet_fixtures"]


def history(node, wallet, *options):
    return command(node, "WALLET.HISTORY", wallet, *options)


def test_history_is_paged_newest_first_while_postings_are_added(bank, ann, shop):
    began = now_ms()
    fund(bank[0], 100, ann)
    for fen in range(1, 9):
        command(bank[0], "WALLET.TRANSFER", ann, shop, fen, fen, "MEMO", f'茶 "{fen}" 🍵')
    wait_for(lambda: len(history(bank[1], ann)[1]), 9, "the postings")
    cursor, first = history(bank[1], ann, "COUNT", 3)
    command(bank[0], "WALLET.TRANSFER", ann, shop, 9, 9)
    wait_for(lambda: len(history(bank[1], shop)[1]), 9, "the newest posting")
    cursor, second = history(bank[2], ann, "CURSOR", cursor, "COUNT", 3)
    cursor, third = history(bank[0], ann, "COUNT", 3, "CURSOR", cursor)
    assert cursor == "0"
    assert [one["fen"] for one in first + second + third] == [*range(-8, 0), 100]
    newest = first[0]
    assert (newest["peer"], newest["kind"], newest["memo"]) == (shop, "transfer", '茶 "8" 🍵')
    assert began - SLACK_MS <= newest["at"] <= now_ms() + SLACK_MS
    assert history(bank[0], shop)[1][1] == {**newest, "peer": ann, "fen": 8}
    assert third[-1]["memo"] is None
    assert history(bank[0], ann + "-unused") == ["0", []]
    for options in (("CURSOR", "abc"), ("COUNT", 0), ("COUNT", 1001)):
        assert rejection(bank[0], "WALLET.HISTORY", ann, *options) == "BADARG"


def test_a_phone_reads_only_its_own_wallet(node, name, bob, shop):
    user = f"{name}-安"
    fund(node, 500, f"user:{user}", bob)
    command(node, "WALLET.TRANSFER", f"user:{user}", shop, 30, "a")
    hold(node, f"user:{user}", shop, 70, "b")
    await_postings(node, f"user:{user}", [("transfer", 500), ("transfer", -30)])
    for query in ("", f"?wallet={bob}"):
        mine = phone(node, user, f"/v1/wallet{query}").json()
        assert (mine["balance"], mine["held"]) == (400, 70)
        listed = phone(node, user, f"/v1/wallet/history{query}").json()
        assert listed["postings"] == history(node, f"user:{user}")[1]
    first = phone(node, user, "/v1/wallet/history?count=1").json()
    last = phone(node, user, f"/v1/wallet/history?count=1&cursor={first['cursor']}").json()
    assert [one["fen"] for one in first["postings"] + last["postings"]] == [-30, 500]
    assert last["cursor"] == "0"
    for query in ("count=0", "count=x", "cursor=x"):
        assert phone(node, user, f"/v1/wallet/history?{query}").status == 400
    for path in ("/v1/wallet", "/v1/wallet/history"):
        assert node.request("GET", path).status == 401
    for path in (f"/v1/wallets/{bob}", "/v1/transfers"):
        assert phone(node, user, path).status == 404


def test_the_admin_api_moves_and_shows_money(node, name, shop):
    wallet = f"user:{name}/张 三"
    path = f"/v1/wallets/{quote(wallet, safe='')}"
    body = {"from": f"external:downpour-load.{name}", "to": wallet, "fen": 1000, "request": "a",
            "memo": "hi"}
    for outcome in ("transferred", "repeat"):
        assert api(node, "POST", "/v1/transfers", body) == {"outcome": outcome, "balance": -1000}
    wait_for(lambda: api(node, "GET", path), {"balance": 1000, "held": 0}, "the credit")
    terms = {"from": wallet, "to": shop, "fen": 400, "ttl": 3600}
    first, second, third = (
        api(node, "POST", "/v1/holds", {**terms, "request": one}) for one in "abc")
    assert (first["outcome"], third) == ("held", {"outcome": "insufficient", "hold": None})
    capture = {"fen": 200, "fee": f"platform:{name}", "points": 500}
    assert api(node, "POST", f"/v1/holds/{first['hold']}/capture", capture) == {
        "outcome": "captured"}
    assert api(node, "POST", f"/v1/holds/{second['hold']}/void") == {"outcome": "voided"}
    await_balances(node, {wallet: 800, shop: 190, f"platform:{name}": 10})
    wait_for(lambda: sorted(one["fen"] for one in api(node, "GET", f"{path}/history")["postings"]),
             [-190, -10, 1000], "the history")
    for status, route, wrong in (
            (422, "/v1/transfers", {**body, "fen": 1}), (400, "/v1/transfers", {**body, "fen": -1}),
            (400, "/v1/transfers", {**body, "request": None}), (400, "/v1/holds", terms),
            (400, "/v1/transfers", {**body, "amount": 1}), (404, "/v1/holds/none/void", None),
            (400, f"/v1/holds/{second['hold']}/capture", {"points": 5})):
        assert admin(node, "POST", route, wrong).status == status, (route, wrong)


def test_the_admin_api_pays_for_gifts_orders_and_rains(node, name, shop):
    wallet = f"user:{name}"
    fund(node, 1000, wallet)
    command(node, "ROOM.OPEN", name, "HOST", f"{name}-host")
    api(node, "POST", f"/v1/gifts/{name}/set", {"price": 50, "name": "玫瑰", "share": 100})
    assert {"id": name, "name": "玫瑰", "price": 50, "share": 100} in api(
        node, "GET", "/v1/gifts")["gifts"]
    gift = {"user": name, "gift": name, "count": 2, "request": "a"}
    assert api(node, "POST", f"/v1/rooms/{name}/gifts", gift) == {"outcome": "sent", "balance": 900}
    unknown = {**gift, "gift": "unknown", "request": "b"}
    assert admin(node, "POST", f"/v1/rooms/{name}/gifts", unknown).status == 404
    wait_for(lambda: api(node, "GET", f"/v1/rooms/{name}/top"), {"top": [[name, 100]]}, "the top")
    command(node, f"STOCK.CREATE {name} UNITS 1 PRICE 300")
    paid = api(node, "POST", f"/v1/orders/{reserve(node, name, name)}/pay",
               {"payment": "p", "wallet": shop})
    assert paid["outcome"] == "paid"
    rain = {"id": name, "count": 5, "from": wallet}
    assert admin(node, "POST", "/v1/rains", {**rain, "amount": 601}).status == 409
    assert admin(node, "POST", "/v1/rains", {**rain, "amount": 600}).status in (200, 201)
    await_balances(node, {wallet: 0, shop: 300, f"escrow:{name}": 600})


def test_the_cli_has_every_command(node, name, shop):
    wallet = f"user:{name}"
    assert cli(node, f"wallet transfer external:downpour-load.{name} {wallet} 1000 a MEMO",
               "两 words") == {
        "outcome": "transferred", "balance": -1000}
    await_postings(node, wallet, [("transfer", 1000)])
    [posting] = cli(node, f"wallet history {wallet} COUNT 5")["postings"]
    assert posting["memo"] == "两 words"
    await_balances(node, {wallet: 1000})
    first, second = (cli(node, f"wallet hold {wallet} {shop} 300 {one} TTL 3600") for one in "ab")
    assert cli(node, f"wallet info {wallet}") == {"balance": 400, "held": 600}
    assert cli(node, f"wallet capture {first['hold']} 200 FEE platform:{name} 500") == {
        "outcome": "captured"}
    assert "voided" in operate(node, "wallet", "void", second["hold"]).stdout
    assert operate(node, "wallet", "capture", second["hold"], check=False).returncode == 1
    assert f"  1000  transfer  external:downpour-load.{name}  两 words" in operate(
        node, "wallet", "history", wallet).stdout
    command(node, "ROOM.OPEN", name, "HOST", f"{name}-host")
    cli(node, f"gift set {name} PRICE 50 SHARE 100 NAME", "red rose")
    assert {"id": name, "name": "red rose", "price": 50, "share": 100} in cli(
        node, "gift list")["gifts"]
    assert cli(node, f"gift send {name} {name} {name} 2 c") == {"outcome": "sent", "balance": 700}
    wait_for(lambda: cli(node, f"gift top {name} COUNT 1"), {"top": [[name, 100]]}, "the top")
    operate(node, "rain", "create", name, "--amount", 600, "--count", 5, "--from", wallet)
    await_balances(node, {wallet: 100, shop: 190, f"platform:{name}": 10, f"escrow:{name}": 600})
    missing = operate(node, "wallet", "void", "none", check=False)
    assert missing.returncode == 1 and "no hold none" in missing.stderr
    assert operate(node, "wallet", "transfer", wallet, shop, check=False).returncode == 64


def test_each_command_needs_its_role(start_node):
    node = start_node(env={**ACCOUNTS, "DOWNPOUR_RESP_USERS":
                           "app:secret-1:app,pay:secret-1:pay,operator:secret-1:operator"})
    needs = {
        "app": ["WALLET.INFO user:1", "WALLET.HISTORY user:1", "GIFT.LIST", "GIFT.TOP hall"],
        "pay": ["WALLET.TRANSFER external:bank user:1 5 a", "WALLET.HOLD user:1 user:2 1 b TTL 9",
                "WALLET.CAPTURE h", "WALLET.VOID h", "GIFT.SEND hall 1 rose 1 c",
                "ORDER.PAY 00000000000zz p WALLET merchant:a"],
        "operator": ["GIFT.SET rose PRICE 1", "RAIN.CREATE r AMOUNT 5 COUNT 1 FROM external:bank"]}
    lines, allowed = sum(needs.values(), []), set()
    for role, more in needs.items():
        allowed |= set(more)
        with node.resp() as connection:
            connection.call("AUTH", role, "secret-1")
            for line in lines:
                connection.send(encode(*line.split()))
                reply = connection.read()
                is_denied = isinstance(reply, Failure) and reply.code == "NOPERM"
                assert is_denied == (line not in allowed), (role, line, reply)
    body = {"from": "external:bank", "to": "user:1", "fen": 1, "request": "d"}
    assert [admin(node, "POST", "/v1/transfers", body, token).status
            for token in (None, "read-secret", "write-secret")] == [401, 403, 200]
    assert [admin(node, "GET", "/v1/wallets/user:1", token=token).status
            for token in (None, "read-secret")] == [401, 200]


def test_the_internal_steps_of_gifts_and_callbacks_are_not_commands(node, ann):
    for line in (f"PAYMENT.TAKE acme p 5 WALLET {ann}", f"GIFT.PAY {ann} hall rose a 1 HOST 1",
                 "GIFT.HOST hall"):
        assert rejection(node, line) == "ERR"
    assert info(node, ann) == (0, 0)
