"""The table of rules and doors.

A rule names the commands that can break it. It has a cell for each door that offers such a command,
so a new door is tested without a change here. A cell is skipped only for a reason.
"""

import time
from collections.abc import Callable
from dataclasses import dataclass, field

import tokens
from doors import LARGEST_TRANSFER, Given, Site
from market import TOKEN_KEY, User
from node import eventually

# Makes subjects with this name, and returns the arguments that break the rule.
Case = Callable[[Site, str], Given]
# Breaks the rule through a door's own requests, and returns the reply as text.
Scene = Callable[[Site, str], str]


@dataclass
class Rule:
    # The reply, and what `after` adds, must match this expression.
    reply: str
    cases: dict[str, Case]
    # These two are by door, or by "door command".
    reasons: dict[str, str] = field(default_factory=dict)
    scenes: dict[str, Scene] = field(default_factory=dict)
    after: Callable[[Site, str], str] = lambda site, name: ""


# Subjects

def new_rain(**more: object) -> Case:
    return lambda site, name: {"id": name, "amount": 500, "count": 5, **more}


def new_sku(**more: object) -> Case:
    return lambda site, name: {"sku": name, "units": 5, **more}


def rain(site: Site, name: str, options: str = "") -> Given:
    site(f"RAIN.CREATE {name} AMOUNT 500 COUNT 5 {options}")
    return {"id": name}


def sku(site: Site, name: str, options: str = "") -> Given:
    site(f"STOCK.CREATE {name} UNITS 5 PRICE 100 {options}")
    return {"sku": name}


def grouped(site: Site, name: str, options: str = "") -> str:
    """Two SKUs of one group, as the lines of a cart."""
    site(f"GROUP.SET {name}")
    for one in name, name + "-b":
        sku(site, one, f"GROUP {name} {options}")
    return f"{name}=1,{name}-b=1"


def order(site: Site, name: str, is_paid: bool = False) -> str:
    sku(site, name)
    found = site(f"STOCK.RESERVE {name} {name} 1 a")[1]
    if is_paid:
        site(f"ORDER.PAY {found} {name}")
    return found


def cart(site: Site, name: str, options: str = "", is_paid: bool = False) -> str:
    found = site(f"CART.RESERVE {name} a {grouped(site, name)} {options}")[1]
    if is_paid:
        site(f"CART.PAY {found} {name}")
    return found


def takes(options: str = "", then: str = "", **more: object) -> dict[str, Case]:
    """The ways to take units of a pool with these options.

    `then` is a command in which FAMILY stands for RAIN or STOCK, and ~ for the name."""
    def case(family: str, make: Case) -> Case:
        def prepare(site: Site, name: str) -> Given:
            given = make(site, name)
            if then:
                site(then.replace("FAMILY", family).replace("~", name))
            return given | {"user": name, "request": "r", **more}
        return prepare

    return {
        "RAIN.GRAB": case("RAIN", lambda site, name: rain(site, name, options)),
        "STOCK.RESERVE": case("STOCK", lambda site, name: sku(site, name, options) | {"qty": 1}),
        "CART.RESERVE": case("STOCK", lambda site, name: {"lines": grouped(site, name, options)})}


def live(site: Site, name: str) -> Given:
    """A live room, and a viewer of the same name who has money."""
    site(f"ROOM.OPEN {name} HOST host-{name}")
    site("GIFT.SET rose PRICE 10")
    site.fund(f"user:{name}")
    return {"room": name, "user": name, "request": "r"}


def after(case: Case, line: str) -> Case:
    """The case, followed by a command in which ~ stands for the name."""
    def prepare(site: Site, name: str) -> Given:
        given = case(site, name)
        site(line.replace("~", name))
        return given
    return prepare


def ban(site: Site, user: object) -> None:
    """Waits until the node applies the ban."""
    site(f"USER.BAN {user}")
    headers = tokens.bearer(tokens.user_token(str(user), TOKEN_KEY))
    eventually(lambda: site.node.request("GET", "/v1/wallet", headers).status == 403)


def banned(case: Case, key: str = "user") -> Case:
    return lambda site, name: ban(site, "outlaw") or case(site, name) | {key: "outlaw"}


def hosted(**more: object) -> Case:
    """A call of a live room's host."""
    return lambda site, name: {"room": live(site, name)["room"], "host": f"host-{name}", **more}


def gift(site: Site, name: str) -> Given:
    return live(site, name) | {"gift": "rose", "count": 1, "price": 10}


def red_packet(site: Site, name: str) -> Given:
    return live(site, name) | {"amount": 100, "count": 2}


def show(site: Site, action: str, room: str, person: str = "op") -> str:
    return site.doors["console"].send(f"postShowsId{action}", {"id": room, "person": person})


def in_paused_show(family: str, make: Case) -> Case:
    def prepare(site: Site, name: str) -> Given:
        given = make(site, name)
        site(f"ROOM.ATTACH {name} {family} {name}")
        assert '"complete":true' in show(site, "Pause", name)
        return given
    return prepare


def beside_paused_show(site: Site, name: str) -> Given:
    """Another room that has a paused show's rain."""
    in_paused_show("RAIN", rain)(site, name)
    site(f"ROOM.ATTACH {name}-b RAIN {name}")
    return {"id": name + "-b"}


def paused_room(site: Site, name: str) -> str:
    site(f"ROOM.OPEN {name} HOST {name}")
    show(site, "Pause", name)
    return name


def state(site: Site, name: str) -> str:
    """Of the rain or the SKU of this name."""
    replies = (site.doors["resp"].send("RAIN.INFO", {"id": name}),
               site.doors["resp"].send("STOCK.INFO", {"sku": name}))
    return " is paused" if any("'state': 'paused'" in one for one in replies) else " is not"


def openings(ago: int) -> dict[str, Case]:
    """The ways to give a pool an opening that is so many seconds past."""
    def case(make: Case) -> Case:
        return lambda site, name: make(site, name) | {"opens": int(time.time() - ago) * 1000}

    return {
        "RAIN.CREATE": case(new_rain()), "STOCK.CREATE": case(new_sku()),
        "RAIN.ALTER": case(lambda site, name: rain(site, name, "OPENS +1h") | {"request": "r"}),
        "STOCK.ALTER": case(lambda site, name: sku(site, name, "OPENS +1h") | {"request": "r"}),
        "rainReplace": case(lambda site, name: rain(site, name, "OPENS +1h")),
        "stockReplace": case(lambda site, name: sku(site, name, "OPENS +1h"))}


def debits(wallet: str, fen: int = 100) -> dict[str, Case]:
    """The ways to name a wallet that pays. A ~ in it stands for the name."""
    def case(key: str, **more: object) -> Case:
        return lambda site, name: {
            key: wallet.replace("~", name), "fen": fen, "request": name, **more}

    return {"WALLET.TRANSFER": case("from", to="merchant:1"),
            "WALLET.HOLD": case("from", to="merchant:1", ttl=60)}


def payout(fen: int) -> Case:
    return lambda site, name: {
        "provider": "demo", "request": name, "fen": fen, "wallet": f"user:{name}", "account": "a"}


def frozen(case: Case) -> Case:
    def prepare(site: Site, name: str) -> Given:
        site.fund(f"user:{name}")
        return after(case, "WALLET.FREEZE user:~")(site, name)
    return prepare


def priced(site: Site, name: str) -> str:
    found = order(site, name)
    site(f"ORDER.PRICE {found} TO merchant:1 SHIPPING 20")
    return found


def closed(family: str, **more: object) -> Case:
    make = rain if family == "RAIN" else sku
    options = "DRAW 60" if "round" in more else ""
    return after(lambda site, name: make(site, name, options) | more, f"{family}.CLOSE ~")


def as_id(case: Case) -> Case:
    """For a command that calls its SKU `id`."""
    return lambda site, name: {
        "id" if key == "sku" else key: value for key, value in case(site, name).items()}


# The shop

def text_of(user: User, path: str, body: Given, name: str) -> str:
    reply = user.request("POST", path, body, {"Idempotency-Key": name})
    return f"{reply.status} {reply.body.decode()}"


def shop_sale(site: Site) -> Given:
    product = site.shop.product(site.host, {"title": "Tea", "price": 100, "stock": 5})
    sale = site.host.post(f"/v1/shows/{site.show['id']}/sales",
                          {"product": product["id"], "units": 5, "limit": 1})
    site.host.post(f"/v1/sales/{sale['id']}/start", {"countdown": 0})
    return sale


def shop_rain(site: Site, name: str) -> str:
    body = {"amount": 500, "count": 5, "countdown": 0}
    return text_of(site.host, f"/v1/shows/{site.show['id']}/rains", body, name)


def checkout(line: str = "", is_verified: bool = True, is_banned: bool = False) -> Scene:
    """A buyer checks out of a show's sale, after a command about its SKU, its ROOM or the BUYER."""
    def scene(site: Site, name: str) -> str:
        sale, buyer = shop_sale(site), site.shop.user(verified=is_verified)
        if is_banned:
            ban(site, buyer.id)
        if line:
            site(line.format(SKU=sale["sku"], ROOM=site.show["room"], BUYER=buyer.id))
        goods = [{"sale": sale["id"], "quantity": 1}]
        return text_of(buyer, "/v1/checkouts", {"goods": goods}, name)
    return scene


def shop_in_pause(start: Callable[[Site, str], str]) -> Scene:
    def scene(site: Site, name: str) -> str:
        show(site, "Pause", site.show["room"])
        try:
            pool = start(site, name)
            return eventually(lambda: (found := state(site, pool)) == " is paused" and found, 20)
        finally:
            show(site, "Resume", site.show["room"])
    return scene


def frozen_host(site: Site, name: str) -> str:
    site(f"WALLET.FREEZE user:{site.host.id}")
    try:
        return shop_rain(site, name)
    finally:
        site(f"WALLET.UNFREEZE user:{site.host.id}")


BACK_END = dict.fromkeys(["resp", "admin", "cli"], "the caller is a back end")
PHONES = dict.fromkeys(["http", "ws"], "a phone's token says what its user is")
OWN_TIMES = {"shop": "it takes a countdown, and computes the time itself"}
OWN_WALLETS = {"shop": "it names only its users' wallets and its own"}
OWN_AMOUNTS = {"shop": "it sends the amounts of its own rows, and no user's"}
NO_CARTS = {"shop": "it reserves no carts"}

RULES = {
    "a pool that joins a paused show waits": Rule(
        "is paused", {
            "ROOM.ATTACH": lambda site, name: (
                {"room": paused_room(site, name), "kind": "rain"} | rain(site, name)),
            "RAIN.CREATE": lambda site, name: new_rain(attach=paused_room(site, name))(site, name),
            "STOCK.CREATE": lambda site, name: new_sku(attach=paused_room(site, name))(site, name)},
        reasons={f"{door} {family}.CREATE": "it cannot attach the pool"
                 for door in ("resp", "cli") for family in ("RAIN", "STOCK")}
        | {"shop ROOM.ATTACH": "it attaches only the pools that it creates"},
        scenes={
            "shop RAIN.CREATE": shop_in_pause(
                lambda site, name: shop_rain(site, name).split('"')[3]),
            "shop STOCK.CREATE": shop_in_pause(lambda site, name: shop_sale(site)["sku"])},
        after=state),
    "no pool of a paused show resumes": Rule(
        "(resume that show|not-yours|^rain .* paused).* is paused", {
            "RAIN.RESUME": in_paused_show("RAIN", rain),
            "STOCK.RESUME": in_paused_show("STOCK", sku),
            "postShowsIdResume": beside_paused_show},
        after=state),
    "only an operator ends an operator's pause": Rule(
        '"byOperator":true', {
            "postShowsIdResume": lambda site, name: {
                "id": paused_room(site, name), "person": "fay"},
            "ROOM.CLOSE": lambda site, name: {"room": paused_room(site, name), "user": name}},
        reasons={
            **dict.fromkeys(["resp", "admin", "cli"], "a back end has an operator's rights"),
            "console ROOM.CLOSE": "staff who close a room end its show",
            "shop": "it closes a room only when its show has ended for good"},
        after=lambda site, name: site.doors["admin"].send("getShowsIdPause", {"id": name})),
    "an opening of last year is a slip": Rule(
        "is over (30 days|a minute) ago", openings(365 * 86_400), OWN_TIMES),
    "staff and files give no opening of over a minute ago": Rule(
        "is over a minute ago", openings(300), OWN_TIMES | dict.fromkeys(
            BACK_END, "a back end may pass on the start of a running campaign")),
    "staff choose no seed": Rule(
        "staff cannot choose", {"RAIN.CREATE": new_rain(seed="ab" * 32)},
        BACK_END | {"file": "the caller is a back end", "shop": "it sends no seed"}),
    "staff create no pool of a load test": Rule(
        "are for load tests", {
            "RAIN.CREATE": new_rain(id="downpour-load.a"),
            "STOCK.CREATE": new_sku(sku="downpour-load.a")},
        BACK_END | {"file": "the caller is a back end", "shop": "it makes up its ids"}),
    "a closed pool does not change": Rule(
        "is closed", {
            "RAIN.ALTER": closed("RAIN", request="r", limit=2),
            "STOCK.ALTER": closed("STOCK", request="r", limit=2),
            "RAIN.PAUSE": closed("RAIN"), "STOCK.PAUSE": closed("STOCK"),
            "STOCK.REFILL": closed("STOCK", n=1, request="r"),
            "RAIN.EXTEND": closed("RAIN", request="r", seconds=5, round=1),
            "STOCK.EXTEND": as_id(closed("STOCK", request="r", seconds=5, round=1)),
            "RAIN.DRAW": closed("RAIN", request="r", round=1),
            "STOCK.DRAW": as_id(closed("STOCK", request="r", round=1)),
            "rainReplace": closed("RAIN", count=4), "stockReplace": closed("STOCK", units=4)},
        {"shop": "it passes a host's wish on, and closes a pool only when that has ended"}),

    "a paused pool gives nothing": Rule(
        "paused|not-open", takes(then="FAMILY.PAUSE ~"),
        scenes={"shop": checkout("STOCK.PAUSE {SKU}")}),
    "a user gets no more than the limit": Rule(
        "limit", {
            "RAIN.GRAB": after(
                after(takes("LIMIT 2")["RAIN.GRAB"], "RAIN.GRAB ~ ~ a"), "RAIN.GRAB ~ ~ b"),
            **{command: case for command, case in takes(then="STOCK.RESERVE ~ ~ 1 a").items()
               if command != "RAIN.GRAB"}},
        scenes={"shop": checkout("STOCK.RESERVE {SKU} {BUYER} 1 a")}),
    "a user needs a required tag": Rule(
        "denied|verif", takes("REQUIRE fan", tags="other"),
        scenes={"shop": checkout(is_verified=False)}),
    "an excluded tag gets nothing": Rule(
        "denied", takes("EXCLUDE staff", tags="staff"), {"shop": "it excludes no tag"}),
    "a back end says what its user is": Rule(
        "TAGS", takes("REQUIRE fan"), PHONES | {"shop": "it checks its buyers itself"}),
    "only a room's viewers take from its pool": Rule(
        "denied", takes("ROOM lobby"),
        dict.fromkeys(["resp", "admin", "console", "shop"], "ROOM is about phones' sockets")),
    "a banned user takes, gives and hosts nothing": Rule(
        "denied|banned|may not buy",
        {command: banned(case) for command, case in takes().items()} | {
            "GIFT.SEND": banned(gift), "rain.send": banned(red_packet),
            "ROOM.OPEN": banned(lambda site, name: {"room": name}, "host")},
        {"shop ROOM.OPEN": "a job opens the room, and no user waits for its reply"},
        {"shop STOCK.RESERVE": checkout(is_banned=True)}),
    "a room's ban keeps a user's money out": Rule(
        "banned", {"GIFT.SEND": after(gift, "ROOM.BAN ~ ~"),
                   "rain.send": after(red_packet, "ROOM.BAN ~ ~"),
                   "STOCK.RESERVE": takes("ROOM ~")["STOCK.RESERVE"]},
        dict.fromkeys(["resp", "admin", "console", "cli"], "a room's bans are about phones")
        | {f"{door} STOCK.RESERVE": "a banned user cannot be the room's viewer" for door in PHONES},
        {"shop": checkout("ROOM.BAN {ROOM} {BUYER}")}),
    "a host does not open a room that an operator has locked": Rule(
        "stays locked", {"ROOM.OPEN": after(
            lambda site, name: {"room": live(site, name)["room"], "host": name}, "ROOM.CLOSE ~")},
        dict.fromkeys(["resp", "admin", "console", "cli"], "an operator's opening lifts the lock")
        | {"shop": "it ends the show when its room is closed, and each show has a new room"}),
    "a host undoes no sanction of an operator": Rule(
        "an operator", {
            "ROOM.UNBAN": after(hosted(user="rude"), "ROOM.BAN ~ rude"),
            "ROOM.MUTE": after(hosted(user="rude", seconds=0), "ROOM.MUTE ~ rude 60"),
            "room.slow": after(hosted(ms=0), "ROOM.SET ~ SLOW 1000")},
        dict.fromkeys(["resp", "admin", "console", "cli"], "the caller acts as an operator")),
    "a number with a leading zero is no user": Rule(
        "zero", takes(user="007") | {
            "GIFT.SEND": lambda site, name: gift(site, name) | {"user": "007"},
            "ROOM.OPEN": lambda site, name: {"room": name, "host": "007"},
            "USER.BAN": lambda site, name: {"user": "007"},
            "WALLET.TRANSFER": lambda site, name: {
                "from": "external:bank", "to": "user:007", "fen": 1, "request": name}},
        {"shop": "it numbers its users itself"}),

    "no unknown external wallet pays": Rule(
        "not in --external-wallets",
        debits("external:bnak") | {"RAIN.CREATE": new_rain(**{"from": "external:bnak"})},
        OWN_WALLETS),
    "an external wallet is not known by its balance": Rule(
        "not in --external-wallets", {
            command: lambda site, name, case=case: (
                site.fund(f"external:{name}") or case(site, name))
            for command, case in debits("external:~").items()}, OWN_WALLETS),
    "no payment exceeds the largest transfer": Rule(
        "exceed --largest-transfer", debits("external:bank", LARGEST_TRANSFER + 1)
        | {"PAYOUT.CREATE": payout(LARGEST_TRANSFER + 1)}, OWN_AMOUNTS),
    "a frozen wallet pays nothing": Rule(
        "frozen|insufficient|does not cover",
        {command: frozen(case) for command, case in (debits("user:~") | {
            "PAYOUT.CREATE": payout(100), "GIFT.SEND": gift, "rain.send": red_packet,
            "RAIN.CREATE": lambda site, name: new_rain(**{"from": f"user:{name}"})(site, name),
            "ORDER.PAY": lambda site, name: {
                "order": order(site, name), "payment": name, "wallet": "merchant:1"},
            "ORDER.CHARGE": lambda site, name: {"id": priced(site, name), "request": name},
        }).items()},
        {"callback": "a provider's payment comes from no wallet",
         "shop": "its jobs send these as a back end does, with no check before"},
        {"shop RAIN.CREATE": frozen_host}),

    "a payment of another sum buys nothing": Rule(
        "MISMATCH|mismatch|100 fen", {
            "ORDER.PAY": lambda site, name: {
                "order": order(site, name), "payment": name, "fen": 99},
            "CART.PAY": lambda site, name: {
                "cart": cart(site, name, "DUE 60,40"), "payment": name, "charged": 99},
            "PAYMENT.CREATE": lambda site, name: {
                "provider": "demo", "request": name, "fen": 99, "order": order(site, name)}},
        OWN_AMOUNTS),
    "a refund exceeds no payment": Rule(
        "exceeds the 100 fen", dict.fromkeys(
            ["ORDER.REFUND", "REFUND.CREATE"],
            lambda site, name: {"order": order(site, name, True), "request": "r", "fen": 101}),
        OWN_AMOUNTS),
    "a paid order is not cancelled": Rule(
        "paid", {
            "ORDER.CANCEL": lambda site, name: {"order": order(site, name, True)},
            "CART.CANCEL": lambda site, name: {"cart": cart(site, name, is_paid=True)}},
        {"shop": "it cancels only the orders that its rows have as unpaid"}),

    "whatever takes an order takes a cart": Rule(
        "extended|'refunded', 1", {
            "ORDER.EXTEND": lambda site, name: {
                "order": cart(site, name), "seconds": 60, "request": "r"},
            "REFUND.CREATE": lambda site, name: {
                "order": cart(site, name, is_paid=True), "request": "r"}},
        NO_CARTS, after=lambda site, name: str(site(f"STOCK.ORDERS {name}-b {name}"))),
    "a signed callback pays a cart": Rule(
        '^200 .*"paid"', {
            "ORDER.PAY": lambda site, name: {
                "order": cart(site, name), "payment": name, "fen": 200}},
        dict.fromkeys(["resp", "admin", "console", "cli"], "CART.PAY pays a cart") | NO_CARTS),
    "finance pays a cart, as it pays an order": Rule(
        '"paid"', {
            "ORDER.PAY": lambda site, name: {
                "order": order(site, name), "payment": name, "person": "fay"},
            "CART.PAY": lambda site, name: {
                "cart": cart(site, name), "payment": name, "person": "fay"}},
        dict.fromkeys(["resp", "admin", "cli", "callback", "shop"], "the caller has no account")),
}

# The commands with an order that have no cell in the rule about carts, and why.
WITHOUT_CARTS = {
    "neither a wallet nor the cashier takes a cart's payment": """PAYMENT.CREATE ORDER.PRICE
        ORDER.CHARGE ORDER.COMPLETE""",
    "a cart has commands of its own, and phones reserve no carts": """ORDER.INFO ORDER.PAY
        ORDER.CANCEL""",
    "it is about the books of one line": "ORDER.DETAILS",
    "it records the refund of one line": "ORDER.REFUND",
}

# The changes that have no rule here, and why.
WITHOUT_RULES = {
    "every door passes it to the same code, and checks only its syntax and the caller's role": """
        RAIN.WARM RAIN.CLOSE RAIN.RESOLVE STOCK.WARM STOCK.CLOSE STOCK.RESOLVE STOCK.WITHDRAW
        GROUP.SET GROUP.DROP ORDER.PRICE ORDER.COMPLETE GIFT.SET
        WALLET.CAPTURE WALLET.VOID WALLET.REVERSE WALLET.FREEZE WALLET.UNFREEZE
        PAYMENT.BOOK PAYMENT.CHECK PAYMENT.CLOSE PAYMENT.DECIDE PAYMENT.REFUND PAYMENT.RESOLVE
        PAYMENT.SETTLE ROOM.BAN ROOM.DELETE ROOM.DETACH ROOM.KICK ROOM.PIN ROOM.PUBLISH ROOM.SET
        ROOM.SHIELD ROOM.UNPIN USER.DISCONNECT USER.FOLLOW USER.REVOKE USER.SEND USER.UNBAN
        USER.UNFOLLOW LOCK.ACQUIRE LOCK.BREAK LOCK.RELEASE LOCK.RENEW TIMER.SET TIMER.CANCEL
        RATE.TAKE EVENTS.ACK EVENTS.DROP EVENTS.EXTEND EVENTS.NACK EVENTS.READ EVENTS.SET""",
    "only a phone's socket has it": """dm.send dm.history dm.block dm.unblock inbox.ack follow
        unfollow room.like""",
    "only the admin API has it, and the command line calls that": """postShowsIdPause postNames
        postRainsIdTitle postStockIdTitle postPrizesSet postProvidersRetry postApprovalsIdApprove
        postApprovalsIdReject postApprovalsIdRun postSession postSessionEnd postUserDataErase
        postUserDataExport postSinksSinkEventsIdDiscard postSinksSinkEventsIdReplay
        payment-probe pool-resolve user-erase user-export""",
    "it operates the cluster, and has no business rule": """postAudit postBackup deleteBackupId
        postBackupIdFreeze postBackupIdPause postBackupIdResume postClockAccept postClusterBalance
        postClusterStop postLossesAccept postLossesDismiss postLossesRepair postNodeBalance
        postNodeCommitted postNodeHoldings postNodeStop postNodesForget postStoreDumped
        postTopology postTopologyAction""",
    "it only reads": "rain-verify stock-verify wallet-export",
    "it is the door of pool files": "pool-apply",
}
