"""Real replies have exactly what the commands declare: in RESP, and on both HTTP listeners."""

import json
import re
import urllib.parse

import jsonschema
import openapi_spec_validator
import pytest
import yaml

from node import downpour, eventually
from resp import Failure

PROVIDERS = {
    "DOWNPOUR_PAYMENT_PROVIDERS": '{"demo": {"format": "demo", "url": "http://127.0.0.1"}}'}
# These need a quarantine, money in suspense, a stuck refund or a viewer's message. Each has the
# reply of a command that is sent here.
NOT_SENT = {
    "RAIN.RESOLVE", "STOCK.RESOLVE", "PAYMENT.SETTLE", "PAYMENT.RESOLVE", "ROOM.PIN", "ROOM.DELETE"}


@pytest.fixture(scope="module")
def declared():
    return {command["name"]: command for command in json.loads(downpour("declarations").stdout)}


def fits(value, declared):
    """Whether a reply in RESP3 has the type, with no other fields or words."""
    kind = declared["type"]
    if kind in ("map", "row"):
        fields = {field["name"]: field for field in declared["fields"]}
        if kind == "row" and isinstance(value, list) and len(value) <= len(fields):
            value = dict(zip(fields, value, strict=False))
        elif kind == "row" or not isinstance(value, dict):
            return False
        required = {name for name, field in fields.items() if field["required"]}
        return required <= value.keys() <= fields.keys() and all(
            fits(item, fields[name]["of"]) for name, item in value.items())
    return {
        "ok": lambda: value == "OK",
        "text": lambda: isinstance(value, str),
        "integer": lambda: isinstance(value, int),
        "flag": lambda: value in (0, 1),
        "word": lambda: value in declared["words"],
        "list": lambda: isinstance(value, list) and all(fits(one, declared["of"]) for one in value),
        "orNull": lambda: value is None or fits(value, declared["of"]),
        "either": lambda: fits(value, declared["of"]) or fits(value, declared["or"]),
    }[kind]()


def closed(schema):
    """The schema without its room for later fields and words."""
    if isinstance(schema, list):
        return [closed(one) for one in schema]
    if not isinstance(schema, dict):
        return schema
    schema = {key: closed(one) for key, one in schema.items()}
    if "x-extensible-enum" in schema:
        schema["enum"] = [*schema["x-extensible-enum"], None]
    if "prefixItems" in schema:
        schema["items"] = False
    if "properties" in schema:
        schema["additionalProperties"] = False
    return schema


class Contract:
    """Sends a listener's operations by their ids, and holds both directions against OpenAPI."""

    def __init__(self, node, path, listener):
        self.node, self.listener, self.sent = node, listener, set()
        text = node.request("GET", path, listener="admin").body
        self.document = document = yaml.load(text, getattr(yaml, "CSafeLoader", yaml.SafeLoader))
        self.components = closed(document["components"])
        self.operations = {
            operation["operationId"]: (method.upper(), path, operation)
            for path, methods in document["paths"].items() for method, operation in methods.items()}

    def check(self, value, content):
        (media,) = content["content"].values()
        schema = {**closed(media["schema"]), "components": self.components}
        jsonschema.Draft202012Validator(schema).validate(value)

    def check_required(self, method, path, headers, given, body):
        for key in body["content"]["application/json"]["schema"]["required"]:
            others = {name: value for name, value in given.items() if name != key}
            reply = self.node.request(method, path, headers, others, listener=self.listener)
            assert reply.status == 400, f"{path} does not need {key}"

    def send(self, name, given, headers=None):
        """Returns None for an error."""
        method, path, operation = self.operations[name]
        given, headers = dict(given), dict(headers or {})
        path = re.sub(r"\{(\w+)}", lambda key: urllib.parse.quote(given.pop(key[1])), path)
        if re.search("parameters/key|Idempotency-Key", str(operation)) and "request" in given:
            headers["Idempotency-Key"] = given.pop("request")
        if method == "GET":
            path, given = f"{path}?{urllib.parse.urlencode(given)}", None
        elif "requestBody" in operation:
            self.check(given, operation["requestBody"])
            if name not in self.sent:
                self.check_required(method, path, headers, given, operation["requestBody"])
        reply = self.node.request(method, path, headers, given or None, listener=self.listener)
        if reply.status != 200:
            self.check(reply.json(), self.components["responses"]["problem"])
            return None
        self.check(reply.json(), operation["responses"]["200"])
        self.sent.add(name)
        return reply.json()


class OverRESP:
    def __init__(self, node, declared):
        self.connection, self.declared, self.sent = node.resp(3), declared, set()

    def __call__(self, name, /, **given):
        command, words = self.declared[name], [name]
        for argument in command["arguments"]:
            if argument["name"] in given:
                if argument["form"] in ("keyword", "option"):
                    words.append(argument["name"])
                words.append(given.pop(argument["name"]))
        assert not given
        try:
            reply = self.connection.call(*(str(word).encode() for word in words))
        except Failure:
            return None
        assert fits(reply, command["reply"]), f"{words}: {reply}"
        self.sent.add(command["identifier"])
        if command["reply"]["type"] == "row":
            names = [one["name"] for one in command["reply"]["fields"]]
            return dict(zip(names, reply, strict=False))
        return reply


class OverHTTP:
    """The admin API, and the client listener for what only a user does."""

    def __init__(self, node, declared):
        self.admin = Contract(node, "/openapi.yaml", "admin")
        self.client = Contract(node, "/openapi-client.yaml", "http")
        for contract in self.admin, self.client:
            openapi_spec_validator.validate(contract.document)
        self.declared = declared

    @property
    def sent(self):
        return self.admin.sent | self.client.sent

    def __call__(self, name, /, **given):
        command = self.declared[name]
        is_admin = command["identifier"] in self.admin.operations
        contract = self.admin if is_admin else self.client
        if "{id}" in contract.operations[command["identifier"]][1]:
            given["id"] = given.pop(command["arguments"][0]["name"])
        if "n" in given:
            given["units"] = given.pop("n")
        headers = {} if is_admin else {"X-User": given.pop("user")}
        return contract.send(command["identifier"], given, headers)


def listed(send, name, key, /, **given):
    """Waits until the store has an item of the listing."""
    def items():
        reply = send(name, **given)
        return reply[key] if isinstance(reply, dict) else reply
    return eventually(items, what=f"an item of {name}")


def pools(send):
    send("GROUP.INFO", name="g")
    send("GROUP.SET", name="g", wins=2, per="day", zone="Asia/Shanghai")
    send("GROUP.INFO", name="g")
    send("GROUP.DROP", name="g")
    send("RAIN.CREATE", id="r", amount=1000, count=1, slices=1)
    send("RAIN.CREATE", id="prize", amount=0, count=1, tiers="1x0=phone")
    send("RAIN.CREATE", id="early", amount=1000, count=1, opens="+1h", require="vip", exclude="bot")
    send("RAIN.CREATE", id="later", amount=1000, count=1, opens="+1h")
    send("RAIN.CREATE", id="draw", amount=1000, count=2, draw=1, slices=2)
    send("STOCK.CREATE", sku="s", units=9, price=100)
    send("STOCK.CREATE", sku="sd", units=1, draw=1)
    for rain in ("r", "prize", "early", "later", "draw"):
        for user in ("7", "7", "ann"):
            send("RAIN.GRAB", id=rain, user=user, request="a", tags="vip")
        send("RAIN.CLAIMS", id=rain, user="7")
        assert send("RAIN.INFO", id=rain), rain
    for request in ("a", "a", "b"):
        send("STOCK.RESERVE", sku="s", user="7", qty=1, request=request)
    send("STOCK.RESERVE", sku="sd", user="7", qty=1, request="a")
    send("STOCK.ORDERS", sku="s", user="7")
    send("STOCK.REFILL", sku="s", n=2, request="a")
    send("STOCK.WITHDRAW", sku="s", n=1, request="b")
    listed(send, "RAIN.TOP", "top", id="r")
    listed(send, "RAIN.ENTRIES", "entries", id="draw")
    send("STOCK.ENTRIES", id="sd")
    listed(send, "RAIN.SHARES", "shares", id="draw")
    send("STOCK.SHARES", id="sd")
    send("RAIN.CREATE", id="moved", amount=1000, count=2, draw=600)
    send("STOCK.CREATE", sku="moved", units=1, draw=600)
    for group in ("RAIN", "STOCK"):
        send(f"{group}.EXTEND", id="moved", request="a", seconds=60)
        send(f"{group}.DRAW", id="moved", request="b")
    listed(send, "RAIN.TOP", "top", id="prize")
    for group, pool in (("RAIN", {"id": "r"}), ("STOCK", {"sku": "sd"})):
        send(f"{group}.LIST")
        send(f"{group}.ALTER", **pool, request="c", closes="+2h")
        for verb in ("WARM", "PAUSE", "INFO", "RESUME", "CLOSE", "INFO"):
            send(f"{group}.{verb}", **pool)


def wallets(send):
    paying = {"from": "user:ann", "to": "user:bob"}
    send("WALLET.TRANSFER", **{"from": "external:bank"}, to="user:ann", fen=9000, request="a")
    eventually(lambda: send("WALLET.INFO", wallet="user:ann")["balance"])
    for fen in (10**6, 100, 100):
        moved = send("WALLET.TRANSFER", **paying, fen=fen, request=f"t{fen}", details="yes")
    for fen in (10**6, 100, 200):
        held = send("WALLET.HOLD", **paying, fen=fen, request=f"h{fen}", ttl=600, details="yes")
        verbs = ["HOLDINFO", "CAPTURE", "VOID", "CAPTURE"] if fen == 100 else ["VOID", "CAPTURE"]
        for verb in [*verbs, "HOLDINFO"] if held["hold"] else []:
            send(f"WALLET.{verb}", hold=held["hold"])
    listed(send, "WALLET.HISTORY", "postings", wallet="user:bob")
    for request in ("t100", "h100", "none"):
        send("WALLET.FIND", wallet="user:ann", request=request)
    for form in ("maps", "csv"):
        send("WALLET.STATEMENT", wallet="user:ann", format=form)
    eventually(lambda: send("WALLET.INFO", wallet="user:bob")["balance"] == 200)
    send("WALLET.TRANSFER", **{"from": "user:bob"}, to="user:cy", fen=150, request="a")
    eventually(lambda: send("WALLET.REVERSE", transfer=moved["transfer"], request="a"))
    send("WALLET.FREEZE", wallet="user:bob")
    send("WALLET.INFO", wallet="user:bob")
    listed(send, "WALLET.FROZEN", "wallets")
    send("WALLET.UNFREEZE", wallet="user:bob")


def orders(send):
    def reserve(user):
        return send("STOCK.RESERVE", sku="s", user=user, qty=1, request="o")["order"]
    paid, cancelled, priced = reserve("bob"), reserve("cy"), reserve("ann")
    send("ORDER.CANCEL", order=cancelled)
    send("ORDER.EXTEND", order=paid, seconds=60, request="a")
    for payment in ("p1", "p1", "p2"):
        send("ORDER.PAY", order=paid, payment=payment)
    send("ORDER.REFUND", order=paid, request="a", fen=10)
    for order in (paid, cancelled):
        send("ORDER.CANCEL", order=order)
        send("ORDER.EXTEND", order=order, seconds=60, request="b")
        send("ORDER.INFO", order=order)
        send("ORDER.DETAILS", id=order)
    send("ORDER.PRICE", id=priced, to="merchant:1", shipping=20, fee="platform:fees", points=500)
    send("ORDER.CHARGE", id=priced, request="a")
    send("REFUND.CREATE", order=priced, request="a", fen=10)
    eventually(lambda: send("ORDER.COMPLETE", id=priced))
    send("ORDER.DETAILS", id=priced)


def carts(send):
    send("GROUP.SET", name="carts")
    for sku in ("tea", "pot"):
        send("STOCK.CREATE", sku=sku, units=2, price=100, group="carts")
    send("STOCK.RESERVE", sku="tea", user="7", qty=1, request="a", price=1)
    paid, cancelled, _ = (send("CART.RESERVE", user=user, request="a", lines="tea=1,pot=1")["cart"]
                          for user in ("7", "8", "9"))
    send("CART.RESERVE", user="7", request="b", lines="tea=1")
    cancelled = send("CART.RESERVE", user="8", request="b", lines="tea=1,pot=1", due="150,100",
                     replaces=cancelled)["cart"]
    send("CART.CANCEL", cart=cancelled)
    for cart in (paid, cancelled):
        send("CART.PAY", cart=cart, payment="p", charged=250)
        send("CART.INFO", cart=cart)


def payments(send, node):
    made = [
        send("PAYMENT.CREATE", provider="demo", request=request, fen=500, wallet="user:dee")["id"]
        for request in "ab"]
    node.request("POST", "/v1/payments/demo", body={"id": made[0]})
    send("PAYMENT.CHECK", id=made[1])
    send("PAYMENT.CLOSE", id=made[1])
    eventually(lambda: send("WALLET.INFO", wallet="user:dee")["balance"])
    send("PAYMENT.INFO", id=made[0])
    send("PAYMENT.REFUND", id=made[0], request="a", fen=100)
    send("PAYOUT.CREATE", provider="demo", request="a", fen=100, wallet="user:dee", account="dee")
    listed(send, "PAYMENT.LIST", "trades", state="succeeded")
    send("PAYMENT.BOOK", provider="demo", kind="payout", number="stranger", fen=1)
    case = listed(send, "PAYMENT.CASES", "cases")[0]
    send("PAYMENT.DECIDE", id=case["id"], decision="dismiss", reason="not ours")


def rooms(send):
    room = {"room": "show"}
    send("ROOM.INFO", **room)
    send("ROOM.OPEN", **room, host="eve", title="晚会")
    send("GIFT.SET", gift="rose", price=10)
    send("GIFT.LIST")
    eventually(lambda: send("GIFT.SEND", **room, user="ann", gift="rose", count=1, request="g"))
    listed(send, "GIFT.TOP", "top", **room)
    listed(send, "ROOM.LIST", "rooms")
    send("ROOM.PUBLISH", **room, request="a", data="1")
    send("ROOM.SET", **room, slow=10)
    send("ROOM.SHIELD", **room, state="on")
    send("ROOM.MUTE", **room, user="cy", seconds=60)
    for verb in ("ATTACH", "DETACH"):
        send(f"ROOM.{verb}", **room, kind="stock", id="s")
    for verb in ("KICK", "UNBAN", "BAN"):
        send(f"ROOM.{verb}", **room, user="bob")
    for verb in ("INFO", "MEMBERS", "MESSAGES", "MUTES", "BANS", "UNPIN", "CLOSE"):
        send(f"ROOM.{verb}", **room)
    send("USER.SEND", user="cy", request="a", data="1")
    for verb in ("FOLLOW", "UNFOLLOW"):
        send(f"USER.{verb}", user="cy", host="eve")
    for verb in ("INFO", "DISCONNECT", "ACCESS", "REVOKE", "UNBAN", "BAN", "ACCESS"):
        send(f"USER.{verb}", user="cy")
    send("USER.BANS")


def coordination(send):
    token = send("LOCK.ACQUIRE", name="l", owner="ann", ttl=600_000)["token"]
    send("LOCK.ACQUIRE", name="l", owner="bob", ttl=1)
    for owner in ("bob", "ann"):
        send("LOCK.RENEW", name="l", owner=owner, token=token, ttl=600_000)
        send("LOCK.RELEASE", name="l", owner=owner, token=token)
        send("LOCK.INFO", name="l")
    send("LOCK.BREAK", name="l")
    send("TIMER.INFO", name="t")
    send("TIMER.SET", name="t", cron="0 0 * * *", zone="UTC", data="1")
    send("TIMER.LIST")
    send("TIMER.INFO", name="t")
    send("TIMER.CANCEL", name="t")
    for _ in range(2):
        send("RATE.TAKE", key="k", count=1, period=60_000)
    event = listed(send, "EVENTS.READ", "events", group="g")[0]
    send("EVENTS.SET", group="g", attempts=5)
    send("EVENTS.EXTEND", group="g", ids=event[0])
    send("EVENTS.NACK", group="g", ids=event[0])
    send("EVENTS.ACK", group="g", id=event[0])
    send("EVENTS.DROP", group="g")


def phones(client):
    def send(name, **given):
        return client.send(name, given, {"X-User": "ann"})
    for name in ("rainInfo", "rainClaims"):
        for rain in ("r", "prize", "draw", "none"):
            send(name, id=rain)
    send("stockInfo", id="s")
    order = send("stockOrders", id="s")["orders"][0]["order"]
    send("orderInfo", id=order)
    send("orderCancel", id=order)
    send("paymentInfo", id=send("paymentCreate", provider="demo", fen=100, request="p")["id"])
    for name in ("walletInfo", "walletHistory", "roomList", "nodes"):
        send(name)
    assert client.operations.keys() - client.sent == {"healthz", "readyz", "servingz"}


@pytest.mark.parametrize("way", [OverRESP, OverHTTP])
def test_every_command_replies_as_it_declares(start_node, declared, way):
    node = start_node(env=PROVIDERS)
    send = way(node, declared)
    for part in (pools, wallets, orders, carts, rooms, coordination):
        part(send)
    payments(send, node)
    # A command counts only once it has succeeded, so a new one must be added above.
    missing = {name for name, one in declared.items() if one["identifier"] not in send.sent}
    assert missing == NOT_SENT
    if way is OverHTTP:
        assert send("RAIN.CLAIMS", id="r")["claims"]
        assert send("RAIN.CREATE", id="dry", amount=9, count=1, dryRun=True)["outcome"] == "created"
        send("ROOM.OPEN", room="next", host="eve")
        phones(send.client)
