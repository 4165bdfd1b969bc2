"""What twins ask: each function takes an asker of twins.py, and leaves its subjects to the next."""

import base64
import contextlib
import sqlite3
import time
from operator import itemgetter
from typing import Any

import tokens
from one_owner import BACKUP
from twins import Asker
from viewer import Viewer
from wallets import post_callback

PASSWORD = "a password that is long enough"


def has(key: str) -> Any:
    """RESP gives some listings as a bare list, which HTTP has under this key."""
    return lambda reply: reply[key] if isinstance(reply, dict) else reply


def is_in(state: str) -> Any:
    return lambda reply: reply["state"] == state


def await_balance(ask: Asker, wallet: str, fen: int) -> None:
    ask("WALLET.INFO", wallet=wallet, until=lambda reply: reply["balance"] == fen)


def rains(ask: Asker) -> None:
    ask("GROUP.SET", name="g~", wins=2, per="day", zone="Asia/Shanghai")
    ask("GROUP.INFO", name="g~")
    ask("GROUP.DROP", name="g~")
    ask("RAIN.CREATE", id="r~", amount=1000, count=2, kind="equal", slices=1)
    ask.error("RAIN.CREATE", id="r~", amount=2000, count=2)
    ask("RAIN.CREATE", id="prize~", amount=0, count=1, tiers="1x0=phone")
    ask("RAIN.CREATE", id="later~", amount=1000, count=8, opens="+1h", slices=4)
    ask("RAIN.WARM", id="r~")
    for rain in "r~", "prize~", "later~":
        for user in "ann~", "ann~", "bob~", "cy~":
            ask("RAIN.GRAB", id=rain, user=user, request="a", ignoring=("packet",))
        ask("RAIN.CLAIMS", id=rain, user="ann~")
        ask("RAIN.INFO", id=rain)
    ask("RAIN.TOP", id="prize~", until=has("top"))
    ask("RAIN.LIST", until=has("ids"))
    ask("RAIN.ALTER", id="later~", request="a", closes="+2h")
    for verb in "PAUSE", "INFO", "RESUME", "CLOSE", "INFO":
        ask(f"RAIN.{verb}", id="later~")
        ask.error(f"RAIN.{verb}", id="none~")
    ask.error("RAIN.RESOLVE", id="none~", request="a", resolution="return")


def sales(ask: Asker) -> None:
    ask("STOCK.CREATE", sku="s~", units=9, price=100, slices=1)
    ask("STOCK.WARM", sku="s~")
    for request in "a", "a", "b":
        ask("STOCK.RESERVE", sku="s~", user="dee~", qty=1, request=request)
    ask("STOCK.ORDERS", sku="s~", user="dee~")
    ask("STOCK.REFILL", sku="s~", n=2, request="a")
    ask("STOCK.WITHDRAW", sku="s~", n=1, request="b")
    ask("STOCK.ALTER", sku="s~", request="c", closes="+2h")
    ask("STOCK.LIST", until=has("ids"))
    for verb in "PAUSE", "INFO", "RESUME":
        ask(f"STOCK.{verb}", sku="s~")
        ask.error(f"STOCK.{verb}", sku="none~")
    # A unit that comes back to a closed sale is returned.
    ask("STOCK.CREATE", sku="cup~", units=1, price=990)
    order = ask("STOCK.RESERVE", sku="cup~", user="dee~", qty=1, request="a")["order"]
    ask("ORDER.PAY", order=order, payment="cup~")
    ask("STOCK.CLOSE", sku="cup~")
    ask("STOCK.INFO", sku="cup~", until=is_in("closed"))
    ask("REFUND.CREATE", order=order, request="a", fen=990, restock=1)
    ask("STOCK.INFO", sku="cup~", until=itemgetter("returned"))
    ask.error("STOCK.RESOLVE", sku="cup~", request="a", resolution="return")
    ask("GROUP.SET", name="carts~")
    for sku in "tea~", "pot~":
        ask("STOCK.CREATE", sku=sku, units=9, limit=9, price=990, group="carts~")
    for request, verb, words in ("a", "PAY", {"payment": "cart~"}), ("b", "CANCEL", {}):
        cart = ask("CART.RESERVE", user="dee~", request=request, lines="tea~=2,pot~=1")["cart"]
        ask(f"CART.{verb}", cart=cart, **words)
        ask("CART.INFO", cart=cart)
    ask("STOCK.CREATE", sku="skirt~", units=0, group="carts~", product="skirt", require="fan")
    ask("STOCK.REFILL", sku="skirt~", n=1, request="a")
    old = ask("CART.RESERVE", user="dee~", request="c", lines="tea~=1")["cart"]
    cart = ask("CART.RESERVE", user="dee~", request="d", lines="tea~=1,skirt~=1", due="900,5000",
               replaces=old, tags="fan")["cart"]
    ask("CART.RESERVE", user="dee~", request="e", lines="skirt~=1", due="5000", tags="fan")
    ask("ORDER.EXTEND", order=cart, seconds=60, request="a")
    ask("CART.PAY", cart=cart, payment="due~")
    ask("REFUND.CREATE", order=cart, request="all")


def draws(ask: Asker) -> None:
    ask("RAIN.CREATE", id="draw~", amount=1000, count=2, draw=600, slices=2)
    ask("RAIN.GRAB", id="draw~", user="ann~", request="a")
    ask("STOCK.CREATE", sku="draw~", units=2, draw=600, slices=2)
    ask("STOCK.RESERVE", sku="draw~", user="ann~", qty=1, request="a")
    for family in "RAIN", "STOCK":
        ask(f"{family}.EXTEND", id="draw~", request="a", seconds=60)
        ask(f"{family}.DRAW", id="draw~", request="b")


def drawn(ask: Asker) -> None:
    for family in "RAIN", "STOCK":
        ask(f"{family}.ENTRIES", id="draw~", until=has("entries"))
        ask(f"{family}.SHARES", id="draw~", until=has("shares"))


def wallets(ask: Asker) -> None:
    paying = {"from": "user:ann~", "to": "user:bob~"}
    ask("WALLET.TRANSFER", **{"from": "external:downpour-load.~"}, to="user:ann~", fen=9000,
        request="a")
    await_balance(ask, "user:ann~", 9000)
    for fen in 10**6, 100, 100:
        moved = ask("WALLET.TRANSFER", **paying, fen=fen, request=f"t{fen}", details="yes")
    for fen, verbs in (100, ["CAPTURE", "VOID"]), (200, ["VOID", "CAPTURE"]):
        hold = ask("WALLET.HOLD", **paying, fen=fen, request=f"h{fen}", ttl=600, details="yes")
        for verb in "HOLDINFO", *verbs, "HOLDINFO":
            ask(f"WALLET.{verb}", hold=hold["hold"])
    await_balance(ask, "user:bob~", 200)
    ask("WALLET.HISTORY", wallet="user:bob~", until=lambda reply: len(reply["postings"]) == 2)
    for request in "t100", "h100", "none":
        ask("WALLET.FIND", wallet="user:ann~", request=request)
    for form in "maps", "csv":
        ask("WALLET.STATEMENT", wallet="user:ann~", format=form)
    ask("WALLET.REVERSE", transfer=moved["transfer"], request="a", until=bool)
    ask("WALLET.FREEZE", wallet="user:bob~")
    ask.error("WALLET.TRANSFER", **{"from": "user:bob~"}, to="user:cy~", fen=1, request="a")
    ask("WALLET.FROZEN", until=has("wallets"))
    ask("WALLET.UNFREEZE", wallet="user:bob~")
    await_balance(ask, "user:ann~", 8900)


def orders(ask: Asker) -> None:
    paid, cancelled, priced = (
        ask("STOCK.RESERVE", sku="s~", user=user, qty=1, request="o")["order"]
        for user in ("bob~", "cy~", "ann~"))
    ask("ORDER.CANCEL", order=cancelled)
    ask("ORDER.EXTEND", order=paid, seconds=60, request="a")
    for payment in "p1~", "p1~", "p2~":
        ask("ORDER.PAY", order=paid, payment=payment)
    ask("ORDER.REFUND", order=paid, request="a", fen=10)
    for order in paid, cancelled:
        ask("ORDER.CANCEL", order=order)
        ask("ORDER.INFO", order=order)
        ask("ORDER.DETAILS", id=order)
    ask("ORDER.PRICE", id=priced, to="merchant:~", shipping=20, fee="platform:fees", points=500)
    ask("ORDER.CHARGE", id=priced, request="a")
    ask("ORDER.COMPLETE", id=priced, until=bool)
    ask("ORDER.DETAILS", id=priced)


def payments(ask: Asker) -> None:
    paid, abandoned = (
        ask("PAYMENT.CREATE", provider="demo", request=request, fen=500, wallet="user:dee~")["id"]
        for request in ("a~", "b~"))
    ask.node.request("POST", "/v1/payments/demo", body={"id": paid})
    await_balance(ask, "user:dee~", 500)
    ask("PAYMENT.CHECK", id=abandoned)
    ask("PAYMENT.CLOSE", id=abandoned)
    ask("PAYMENT.INFO", id=paid)
    ask("PAYMENT.REFUND", id=paid, request="a~", fen=100)
    payout = ask("PAYOUT.CREATE", provider="demo", request="a~", fen=100, wallet="user:dee~",
                 account="dee~")
    ask("PAYMENT.INFO", id=payout["id"], until=is_in("succeeded"))
    ask("PAYMENT.RESOLVE", id=payout["id"], outcome="succeeded")
    ask("PAYMENT.LIST", state="succeeded", until=has("trades"))
    # A payment for an unknown order goes into suspense.
    post_callback(ask.node, {"payment": ask.tag, "fen": 9, "order": "00000000000zz"})
    (receipt,) = ask("PAYMENT.LIST", state="suspense", until=has("trades"))["trades"]
    ask("PAYMENT.SETTLE", id=receipt["id"], wallet="user:dee~")
    case = ask("PAYMENT.BOOK", provider="demo", kind="payout", number="stranger~", fen=1)
    ask("PAYMENT.CASES", until=has("cases"))
    ask("PAYMENT.DECIDE", id=case["id"], decision="dismiss", reason="not ours")


def rooms(ask: Asker) -> None:
    room = {"room": "show~"}
    ask("ROOM.INFO", **room)
    ask("ROOM.OPEN", **room, host="eve~", title="晚会")
    ask.error("ROOM.OPEN", **room, host="bob~")
    with contextlib.closing(Viewer(ask.node.port("http"))) as viewer:
        key = ask.cluster.env["DOWNPOUR_TOKEN_KEY"]
        viewer.call("connect", token=tokens.user_token("cy" + ask.tag, key))
        viewer.subscribe("show" + ask.tag)
        viewer.say("show" + ask.tag, "tea")
        (message,) = ask("ROOM.MESSAGES", **room, until=has("messages"))["messages"]
        ask("ROOM.MEMBERS", **room, until=has("users"))
        ask("ROOM.INFO", **room, until=itemgetter("members"))
        ask("USER.INFO", user="cy~", until=itemgetter("online"))
        ask("ROOM.KICK", **room, user="cy~")
        ask("USER.DISCONNECT", user="cy~")
    ask("ROOM.PIN", **room, id=message["id"])
    ask("ROOM.UNPIN", **room)
    ask("ROOM.DELETE", **room, id=message["id"])
    ask("GIFT.SET", gift="rose~", price=10)
    ask("GIFT.LIST")
    ask("GIFT.SEND", **room, user="ann~", gift="rose~", count=1, request="g", until=bool)
    ask("GIFT.TOP", **room, until=has("top"))
    ask("ROOM.LIST", until=has("rooms"))
    ask("ROOM.PUBLISH", **room, request="a", data="1", ignoring=("offset",))
    ask("ROOM.SET", **room, slow=10)
    ask("ROOM.SHIELD", **room, state="on")
    ask("ROOM.MUTE", **room, user="cy~", seconds=600)
    for verb in "ATTACH", "DETACH":
        ask(f"ROOM.{verb}", **room, kind="stock", id="s~")
    ask.error("ROOM.ATTACH", **room, kind="stock", id="none~")
    for verb in "UNBAN", "BAN":
        ask(f"ROOM.{verb}", **room, user="bob~")
    for verb in "MUTES", "BANS", "CLOSE", "INFO":
        ask(f"ROOM.{verb}", **room)


def users(ask: Asker) -> None:
    ask("USER.SEND", user="fay~", request="a", data="1", ignoring=("id",))
    for verb in "FOLLOW", "UNFOLLOW":
        ask(f"USER.{verb}", user="fay~", host="eve~")
    for verb in "INFO", "ACCESS", "REVOKE", "UNBAN", "BAN", "ACCESS":
        ask(f"USER.{verb}", user="fay~")
    ask("USER.BANS", until=has("users"))


def coordination(ask: Asker) -> None:
    token = ask("LOCK.ACQUIRE", name="l~", owner="ann", ttl=600_000)["token"]
    ask("LOCK.ACQUIRE", name="l~", owner="bob", ttl=1)
    for owner in "bob", "ann":
        ask("LOCK.INFO", name="l~")
        ask("LOCK.RENEW", name="l~", owner=owner, token=token, ttl=600_000)
        ask("LOCK.RELEASE", name="l~", owner=owner, token=token)
    ask("LOCK.BREAK", name="l~")
    ask("TIMER.SET", name="t~", cron="0 0 1 1 *", zone="UTC", data="1")
    ask("TIMER.LIST", until=has("names"))
    for verb in "INFO", "CANCEL", "INFO", "CANCEL":
        ask(f"TIMER.{verb}", name="t~")
    for _ in range(2):
        ask("RATE.TAKE", key="k~", count=1, period=600_000, ignoring=("retry_after", "retryAfter"))


def read_event(ask: Asker, group: str, attempts: int) -> str:
    """Any shard's event may come first, so twins compare only how many they get."""
    ask("EVENTS.SET", group=group, attempts=attempts, types="order.paid", start="oldest")
    reply = ask("EVENTS.READ", group=group, count=1, until=has("events"))
    ask.writes[-1] = "EVENTS.READ", str([len(event) for event in has("events")(reply)])
    return str(has("events")(reply)[0][0])


def events(ask: Asker) -> None:
    event = read_event(ask, "g~", 5)
    ask("EVENTS.EXTEND", group="g~", ids=event)
    ask("EVENTS.NACK", group="g~", ids=event)
    ask("EVENTS.ACK", group="g~", id=event)
    ask("EVENTS.DROP", group="g~")


COMMANDS = [rains, sales, draws, wallets, orders, payments, rooms, users, coordination, events,
            drawn]


def other_commands(ask: Asker) -> None:
    """RESP has them beside the declared ones."""
    ask("NODES")
    ask("SHARDS", words=["s~", "ann~"])
    ask("DBSIZE")


def phones(ask: Asker) -> None:
    for name in "/rainInfo", "/rainClaims":
        ask(name, id="r~", user="ann~")
    ask("/stockInfo", id="s~", user="dee~")
    order = ask("/stockOrders", id="s~", user="dee~")["orders"][0]["order"]
    for name in "/orderInfo", "/orderCancel":
        ask.error(name, id=order, user="ann~")
        ask(name, id=order, user="dee~")
    trade = ask("/paymentCreate", provider="demo", fen=100, request="p", user="ann~")
    ask("/paymentInfo", id=trade["id"], user="ann~")
    for name in "/walletInfo", "/walletHistory", "/roomList":
        ask(name, user="ann~")


def today() -> dict[str, int]:
    now_ms = int(time.time() * 1000)
    return {"from": now_ms - 10**7, "to": now_ms + 10**7}


def history(ask: Asker) -> None:
    ask("getUsersIdClaims", id="ann~", until=has("claims"))
    ask("getUsersIdOrders", id="bob~", until=has("orders"))
    ask("getStockIdOrders", id="s~", until=has("orders"))
    ask("getRainsIdAmounts", id="r~", until=has("counts"))
    ask("getRainsIdGrants", id="r~", until=has("grants"))
    ask("RAIN.CREATE", id="typo~", amount=5000, count=5, opens="+1h")
    ask("STOCK.CREATE", sku="typo~", units=5, opens="+1h")
    for family, pool in ("Rains", "r~"), ("Stock", "s~"):
        ask(f"get{family}IdStanding", id=pool, user="bob~", until=has("lastTakenAt"))
        ask(f"post{family}IdTitle", id="typo~", title="春节")
        ask(f"getTitles{family}", ids="typo~", until=has("titles"))
        ask(f"get{family}IdDefinition", id="typo~")
        ask(f"getSearch{family}", until=has("ids"))
    ask("postNames", stock={"unsold": "龙井"})
    ask("getNames", users="bob~")
    ask("rainReplace", id="typo~", amount=500)
    ask("stockReplace", id="typo~", units=4)
    ask("GROUP.SET", name="listed~", wins=1)
    ask("getSearchGroups", until=has("groups"))
    ask("getSearchOrders", note="nothing~")
    ask("getSearchWallets", until=has("wallets"))
    ask("getSearchPayments", id="p1~", until=has("payments"))
    ask("getTotals", **today(), until=has("complete"))
    ask("postUserDataExport", user="nobody~")


def shows(ask: Asker) -> None:
    ask("ROOM.OPEN", room="live~", host="eve~")
    for kind, pool in ("stock", "s~"), ("rain", "typo~.fix"):
        ask("ROOM.ATTACH", room="live~", kind=kind, id=pool)
    ask("RAIN.CREATE", id="left~", amount=500, count=5)
    for verb in "ATTACH", "DETACH":
        ask(f"ROOM.{verb}", room="live~", kind="rain", id="left~")
    ask("getSearchShows", text="live~", until=has("rooms"))
    ask("getShowsId", id="live~", until=has("pools"))
    for verb in "Pause", "Resume":
        ask("getShowsIdPlan", id="live~", action=verb.lower(), ignoring=("suggestedShift",))
        ask(f"postShowsId{verb}", id="live~")
        ask("getShowsIdPause", id="live~")
        ask("getShows", **today())
    ask.error("postShowsIdPause", id="none~")
    path = ask("getStore")["sqlite"]
    with contextlib.closing(sqlite3.connect(path, timeout=30, isolation_level=None)) as store:
        store.execute("INSERT INTO room_messages VALUES (?, '1', 'u', 'tea', ?)",
                      ["live" + ask.tag, int(time.time() * 1000)])
        ask("getShowsIdMessages", id="live~", text="tea", until=has("messages"))
        # An audit would report the row, which no journal has.
        store.execute("DELETE FROM room_messages WHERE room = ?", ["live" + ask.tag])


def letters(ask: Asker) -> None:
    for verb, attempts, listing in ("Replay", 1, "getDeadLetters"), ("Discard", 5, "getRetries"):
        event = read_event(ask, f"{verb}~", attempts)
        ask("EVENTS.NACK", group=f"{verb}~", ids=event)
        ask(listing, until=has("letters"))
        ask(f"postSinksSinkEventsId{verb}", sink=f"{verb}~", id=event)


def staff(ask: Asker) -> None:
    basic = "Basic " + base64.b64encode(f"fay{ask.tag}:{PASSWORD}".encode()).decode()
    fay = tokens.bearer(ask("postSession", headers={"Authorization": basic})["token"])
    ask("getAccess", headers=fay, ignoring=("node",))
    ask.error("WALLET.TRANSFER", **{"from": "external:downpour-load.~"}, to="user:ann~", fen=10**6,
              request="large", headers={**fay, "X-Reason": "an invoice"})
    for verdict in "Approve", "Reject":
        listed = ask("getApprovals", headers=fay, until=has("approvals"))["approvals"]
        (approval,) = [one for one in listed if one["actor"] == "fay" + ask.tag]
        ask(f"postApprovalsId{verdict}", id=approval["id"], reason="seen")
    ask.error("WALLET.TRANSFER", **{"from": "external:downpour-load.~"}, to="user:ann~", fen=10**6,
              request="large", headers={**fay, "X-Reason": "another invoice"})
    ask("postApprovalsIdApprove", id=approval["id"], reason="seen")
    ask("postApprovalsIdRun", id=approval["id"])
    ask("postSessionEnd", headers=fay)
    ask("getActions", until=has("actions"))
    ask("postPrizesSet", prize="cup~", fen=900)
    ask("getPrizes", until=has("prizes"))
    ask("getDaysDay", day=time.strftime("%Y-%m-%d", time.gmtime(time.time() - 2 * 86_400)))


def cluster(ask: Asker) -> None:
    for name in "getConsole", "getCommands", "getShards", "getTopologyDocument", "postStoreDumped":
        ask(name)
    ask("getVerdict")
    ask("getCluster", ignoring=("node", "probeAgeMs"))
    ask("getClusterMetrics", prefix="downpour_ready", ignoring=("at",))
    ask("/nodes", user="ann~")
    ask("postClusterBalance")
    ask("postClusterStop", cluster="test", step="cancel")
    # Without `pools`, `shardBytes` is about the node's own shards.
    ignoring = ("version", "shardBytes")
    ask("postTopologyAction", action="resume", ignoring=ignoring)
    topology = ask("getTopology", pools=1, until=has("groupLayouts"))
    ask("postTopology", version=topology["version"], ignoring=ignoring,
        shardsAtOnce=topology["shardsAtOnce"],
        members=[shard["wanted"] for shard in topology["shards"]])
    # The node that is named rejects these for that reason, so only the twins' own nodes are asked.
    plan = ask.send(ask.node, "getNodesForget", {"names": BACKUP})
    assert not plan.is_error, plan.body
    ask.record("getNodesForget", plan)
    ask.error("postNodesForget", names=BACKUP)
    ask.error("postLossesAccept", process="0")
    ask("postLossesRepair", plan=ask("getLossesRepair")["plan"])
    ask.error("postAudit")
    ask.error("postUserDataErase", user="")


def erasure(ask: Asker) -> None:
    ask("ROOM.BAN", room="show~", user="troll~")
    assert ask("postUserDataExport", user="troll~")["restrictions"]
    assert ask("postUserDataErase", user="troll~", ignoring=("pseudonym", "rows"))["sanctions"]


def audit(ask: Asker) -> None:
    # Nodes write entries of their own between two audits.
    report = ask("postAudit", cluster="true", ignoring=("entries", "summary"))
    assert report["clean"], report["findings"]


ROUTES = [phones, history, shows, letters, staff, cluster]
