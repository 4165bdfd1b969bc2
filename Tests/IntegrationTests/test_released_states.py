"""What each release has stored goes on to its end: see make_frozen_data.py."""

import json
import re
from contextlib import ExitStack

import pytest

import cart_lives
import rooms
from coordination import insist, store_rows
from frozen import FIXTURES, RETIRED, SHOP, SINK, ShiftedWeChatPay, Site, thaw
from market import PASSWORD, TOKEN_KEY, Market, User
from market_shopping import DEPOSIT, money, path, wait_for
from node import downpour, eventually
from releases import TODAYS
from servers import wait_for_lag
from shifted_clock import HOUR_MS
from sinks import Receiver, fire
from wallets import attempt, await_balances, info

NEW_USERS = range(100, 104)


def await_field(site, line, field, expected):
    rooms.wait_for(lambda: site.call(line)[field], expected, f"the {field} of {line}")


def finish_shows(site, recorded):
    for name, show in recorded.get("shows", {}).items():
        for question, reply in show["replies"].items():
            found = site.call(question)
            if question.startswith("LOCK"):
                assert found["expires"] >= reply.pop("expires"), "a restart only extends a lock"
            if isinstance(reply, dict):
                found = {key: found[key] for key in reply}
            assert found == reply, question
        assert site.call(f"GIFT.SEND {name} {name}-fan {name} 3 gift")[0] == "repeat"
        assert site.call(f"LOCK.ACQUIRE {name} other 1000")[0] == "busy"
        assert "troll" in str(site.call(f"ROOM.BANS {name}"))
        site.call("WALLET.CAPTURE", show["hold"])
        site.call("ROOM.CLOSE", name)
        await_balances(site.nodes[0], {f"user:{name}-fan": 0, f"merchant:{name}-fan": 70})


def finish_rains(site, recorded):
    for line in recorded["creations"]:
        if "-closed" not in line:
            assert site.call(line) == "OK", line
    paid = {}
    for rain, wins in recorded["wins"].items():
        prefix, kind = rain.split("-")
        for user, fen, packet in wins:
            assert site.call("RAIN.GRAB", rain, user, "tap")[:3] == ["repeat", fen, packet], rain
        if kind == "closed":
            assert site.call("RAIN.GRAB", rain, 100, "tap")[0] == "closed"
            continue
        if kind == "grouped":
            for user, *_ in wins:
                assert site.call("RAIN.GRAB", f"{prefix}-sibling", user)[0] == "limit"
        for user in NEW_USERS:
            outcome, fen, packet, *_ = site.call("RAIN.GRAB", rain, user, "tap")
            assert outcome == "granted", rain
            wins.append([user, fen, packet])
        assert len({packet for *_, packet in wins}) == len(wins)
        site.call("RAIN.CLOSE", rain)
        if kind == "funded":
            paid[f"escrow:{rain}"] = 0
            paid[f"merchant:{prefix}"] = 3000 - sum(fen for _, fen, _ in wins)
            for user, fen, _ in wins:
                paid[f"user:{user}"] = paid.get(f"user:{user}", 0) + fen
    await_balances(site.nodes[0], paid)


def finish_regional_rains(site, recorded):
    for rain, wins in recorded["regional"].items():
        for user, region, fen, packet in wins:
            assert site.call(f"RAIN.GRAB {rain} {user} {region}")[:3] == ["repeat", fen, packet]
        for user, region in enumerate(("", "REGION here", "REGION east"), 100):
            outcome, fen, packet, _ = site.call(f"RAIN.GRAB {rain} {user} {region}")
            assert outcome == "granted"
            wins.append([user, region, fen, packet])
        site.call("RAIN.CLOSE", rain)


def finish_sales(site, recorded):
    for sku, orders in recorded["orders"].items():
        assert [site.call("STOCK.RESERVE", sku, user, 1, "tap")[1]
                for user in range(1, len(orders) + 1)] == orders
        assert [site.call("ORDER.PAY", order, f"p-{order}")[0] for order in orders[:8]] == (
            ["repeat"] * 4 + ["paid"] * 4)
        for order in orders[8:]:
            site.call("ORDER.CANCEL", order)
        site.call("STOCK.CLOSE", sku)
        await_field(site, f"STOCK.INFO {sku}", "sold", 8)


def finish_draws(site, recorded):
    taps = {"RAIN": "RAIN.GRAB {} {}", "STOCK": "STOCK.RESERVE {} {} 1 tap"}
    draws = [(pool, *tap) for pool in recorded["draws"] for tap in taps.items()]
    # Too few users enter now to take all prizes, so the stored entries must count.
    for pool, _, tap in draws:
        assert {site.call(tap.format(pool, user))[0] for user in NEW_USERS} == {"entered"}
    if site.fixture.protocol == 20:
        # The times of the draws of 0.3.0 are fixed.
        site.stop()
        site.clock.shift(site.shift_ms + 24 * HOUR_MS)
        site.start()
    for pool, family, tap in draws:
        if site.fixture.protocol > 20:
            site.call(f"{family}.DRAW", pool, "now")
            await_field(site, f"{family}.INFO {pool}", "round_state", "drawn")

        def prizes(pool=pool, tap=tap):
            replies = [site.call(tap.format(pool, user)) for user in [*range(1, 13), *NEW_USERS]]
            assert all(reply[0] != "entered" for reply in replies), replies
            return [reply[1] for reply in replies if reply[1]]
        won = eventually(prizes)
        assert len(won) == 5, (pool, won)
        if family == "RAIN":
            assert sum(won) == 500
        for order in won if family == "STOCK" else []:
            assert site.call("ORDER.PAY", order, f"p-{order}") == ["paid"]
        site.call(f"{family}.CLOSE", pool)


def finish_refunds(site, recorded, wechat):
    balances = {}
    for one in recorded["refunds"]:
        fate, buyer, order, case = (one[key] for key in ("fate", "buyer", "order", "case"))
        wechat.add("payment", one["payment"], 10000, state="done", transaction=one["transaction"])
        assert site.call(f"REFUND.CREATE {order} r")["state"] == "failed"
        if fate == "booked":
            for node in site.nodes[:2]:
                insist([node], f"PAYMENT.DECIDE {case} book why WALLET user:{buyer}")
            await_field(site, f"REFUND.CREATE {order} r", "state", "succeeded")
        elif fate == "retried":
            await_field(site, f"REFUND.CREATE {order} {one['refund']} 10000", "state", "succeeded")
        elif fate == "dismissed":
            site.call(f"PAYMENT.DECIDE {case} dismiss why")
        else:
            site.call("ORDER.COMPLETE", order)
        balances |= {
            f"escrow:order={order}": 0, f"user:{buyer}": 10000 * (fate == "booked"),
            f"merchant:{buyer}": 10000 * (fate == "was-dismissed")}
    if balances:
        written_off = sum(10000 for one in recorded["refunds"] if one["fate"] == "dismissed")
        await_balances(site.nodes[0], balances | {"external:write-offs": written_off})
        assert sum(trade.kind == "refund" for trade in wechat.trades.values()) == 2
        eventually(lambda: site.call("PAYMENT.CASES")[1] == [])


def take(nodes, ids):
    """Reads the group until these events have come, and acknowledges them. No other may come."""
    events = {}

    def are_taken():
        for key, text in insist(nodes, "EVENTS.READ g COUNT 100 WAIT 200 COUNTED yes"):
            # A group from before protocol 21 has no filter.
            if (event := json.loads(text))["type"] == "timer.fired":
                events[key] = event
        return events.keys() >= ids
    eventually(are_taken, what="the group's events")
    assert events.keys() == ids
    assert insist(nodes, "EVENTS.ACK", "g", *ids) == len(ids)
    return events


def timers(node):
    """The subjects of the timers' events in a node's store, by id."""
    return dict(store_rows(node, "SELECT id, subject FROM outbox WHERE type = 'timer.fired'"))


def replay(node, name, key):
    path = f"/v1/sinks/{name}/events/{key}/replay"
    eventually(lambda: node.request("POST", path, listener="admin").status == 200)


def finish_deliveries(site, recorded, receivers):
    fire(site.nodes[0], *(f"new-{number}" for number in range(20)))
    eventually(lambda: 20 == sum(
        one.startswith("new-") for nodes in site.stores for one in timers(nodes[0]).values()))
    for nodes, receiver, states in zip(site.stores, receivers, recorded["deliveries"], strict=True):
        group, sink, subjects = states["group"], states["sink"], timers(nodes[0])
        kept = {group["dead"], group["leased"], group["delayed"], *group["done"]}
        events = take(nodes, subjects.keys() - kept)
        assert {event["source"] for event in events.values()} == {group["source"]}
        assert (group["source"] == "/downpour") == (site.fixture.protocol < 26)
        assert {key for key, event in events.items() if event["deliveries"] == 2} == {
            group["lapsed"], group["due"]}
        if group["dead"]:
            replay(nodes[0], "g", group["dead"])
            take(nodes, {group["dead"]})
        assert insist(nodes, "EVENTS.ACK", "g", group["leased"], group["delayed"]) == 2

        owed = sorted(one for one in subjects.values() if sink.get(one) not in (204, 422))
        receiver.wait_for(owed)
        assert sorted(set(receiver.accepted())) == owed
        [dead] = (key for key, subject in subjects.items() if sink.get(subject) == 422)
        replay(nodes[0], SINK, dead)
        receiver.wait_for([subjects[dead]])
        for one in receiver.requests:
            subject, webhook_id = one.event["subject"], one.headers["webhook-id"]
            assert states.get("webhookIds", {}).get(subject, webhook_id) == webhook_id
            is_earlier, is_new = site.fixture.protocol < 26, subject.startswith("new-")
            if is_earlier and is_new and site.cluster:
                # A cluster begins the unique ids 5 s after its upgrade.
                continue
            is_short = is_earlier and not is_new
            assert bool(re.fullmatch(r"\d+-\d+", webhook_id)) == is_short, (subject, webhook_id)


def finish_queues(site, recorded):
    """Call it before anything else wins or reserves."""
    def read(nodes, states, keys):
        """Reads until these events have come. Of the recorded ones, no other may come."""
        found = {}

        def has_all():
            for one, text in insist(nodes, "EVENTS.READ both COUNT 1000 WAIT 200 COUNTED yes"):
                (found if one in states["events"] else last_wins)[one] = json.loads(text)
            return found.keys() >= {*keys}
        eventually(has_all, what="the events of both queues")
        assert found.keys() == {*keys}
        for one, event in found.items():
            cart_lives.assert_kept(event, states["events"][one], one)
        assert not keys or insist(nodes, "EVENTS.ACK", "both", *keys) == len(keys)
        return found

    # The maker's last wins came after it had recorded the events.
    last_wins = {}
    stores = list(zip(site.stores, recorded["queues"], strict=True))
    for nodes, states in stores:
        again = states["lapsed"] + states["due"]
        events = read(nodes, states, states["unread"] + again)
        assert {one: event["deliveries"] for one, event in events.items()} == (
            dict.fromkeys(states["unread"], 1) | dict.fromkeys(again, 2))
        for one in states["dead"]:
            replay(nodes[0], "both", one)
        read(nodes, states, states["dead"])
        assert insist(nodes, "EVENTS.ACK", "both", *states["leased"], *states["delayed"]) == 4
        assert insist(nodes, "EVENTS.ACK", "both", *states["done"]) == 0
    eventually(lambda: [read(nodes, states, []) for nodes, states in stores] and len(last_wins) > 3)
    assert [(one["type"], str(one["data"]["user"])) for one in last_wins.values()] == (
        [("rain.claimed", "99")] * 4)


def audit(site):
    """Stops the nodes, and returns the claims and orders of all stores."""
    wait_for_lag(site.nodes)
    site.stop()
    reports = []
    for nodes in site.stores:
        data = [word for node in nodes for word in ("--data", node.data)]
        result = downpour("audit", *data, "--json", env=nodes[0].env)
        assert result.returncode == 0, result.stdout + result.stderr
        reports.append(json.loads(result.stdout))
    return {key: sum(report[key] for report in reports) for key in ("claims", "orders")}


@pytest.mark.parametrize("fixture", FIXTURES, ids=lambda fixture: fixture.name)
def test_pools_refunds_and_deliveries_go_on_to_their_end(directory, make_node, fixture):
    site = Site(fixture, directory, make_node)
    recorded = site.unpack()
    with ExitStack() as stack:
        wechat = stack.enter_context(ShiftedWeChatPay(site.shift_ms))
        receivers = [stack.enter_context(Receiver()) for _ in site.stores]
        site.connect(wechat, receivers)
        site.start()
        site.await_protocol(TODAYS)
        if fixture.shape != "cluster":
            # The states must also last in today's snapshots.
            site.stop()
            site.start()
        if "queues" in recorded:
            finish_queues(site, recorded)
        if recorded["deliveries"]:
            finish_deliveries(site, recorded, receivers)
        finish_shows(site, recorded)
        finish_rains(site, recorded)
        finish_regional_rains(site, recorded)
        finish_sales(site, recorded)
        cart_lives.finish(site, carts := recorded.get("carts", []))
        finish_refunds(site, recorded, wechat)
        finish_draws(site, recorded)
        report = audit(site)
    draws = 5 * len(recorded["draws"])
    assert report["claims"] == draws + sum(
        map(len, [*recorded["wins"].values(), *recorded["regional"].values()]))
    assert report["orders"] == draws + len(recorded["refunds"]) + 2 * len(carts) + sum(
        map(len, recorded["orders"].values()))


def test_retired_request_ids_stay_used_and_archived_carts_go_on(directory, make_node):
    site, recorded = thaw(RETIRED, directory, make_node)
    for is_restarted in False, True:
        if is_restarted:
            site.stop()
            site.start()
        for number, (line, text) in enumerate(recorded["used"].items()):
            reply = attempt(site.nodes[number % 3], line)
            assert getattr(reply, "code", reply) == "USED", line
            # The reply names the day of the first request.
            assert re.search(r"\d{4}-\d\d-\d\d", text)[0] in reply.text
    assert {wallet: info(site.nodes[0], wallet) for wallet in recorded["balances"]} == {
        wallet: (fen, 0) for wallet, fen in recorded["balances"].items()}
    assert site.call("WALLET.TRANSFER user:snap user:tail 29 new") == ["transferred", 800]
    cart_lives.finish(site, recorded["carts"])
    assert audit(site)["orders"] == 2 * len(recorded["carts"])


def test_the_shop_finishes_orders_that_are_paid_with_a_hold(request, directory, make_node):
    site = Site(SHOP, directory, make_node)
    recorded = site.unpack()
    site.set({"DOWNPOUR_TOKEN_KEY": TOKEN_KEY})
    site.start()
    market = Market(directory, site.nodes[0])
    market.variables |= site.clock.env
    request.addfinalizer(market.kill)
    request.node.nodes.append(market)
    market.start()
    buyer, seller = (
        User(market, market.guest.post("/v1/sessions", {"email": email, "password": PASSWORD}))
        for email in (recorded["buyer"], recorded["seller"]))
    completed, cancelled, paying = (
        {"id": recorded["orders"][fate]} for fate in ("completed", "cancelled", "paying"))
    wait_for(buyer, paying, "paid")
    assert money(market, f"user:{buyer.id}")[1] == 3 * DEPOSIT
    for order in completed, paying:
        assert buyer.post(path(order, "completion"))["state"] == "completed"
    seller.post(path(cancelled, "cancellation"))
    wait_for(buyer, cancelled, "cancelled")
    await_balances(site.nodes[0], {
        f"user:{buyer.id}": DEPOSIT, f"merchant:{seller.id}": 2 * DEPOSIT * 9 // 10,
        "platform:commission": 2 * DEPOSIT // 10})
    assert money(market, f"user:{buyer.id}") == (DEPOSIT, 0)
    # A seller refunds such an order only in full.
    refunds = path(completed, "refunds")
    assert seller.problem("POST", refunds, {"amount": 1}, {"Idempotency-Key": "part"}) == (
        400, "amount")
    seller.post(refunds, {"amount": DEPOSIT}, {"Idempotency-Key": "all"})
    await_balances(site.nodes[0], {f"user:{buyer.id}": 2 * DEPOSIT})
    assert market.stop() == 0
    audit(site)
