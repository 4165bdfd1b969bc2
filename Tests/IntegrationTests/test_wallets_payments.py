"""Callbacks of payment providers, signed by the reference library of Standard Webhooks."""

import json

import pytest

import wallets
from cluster import free_ports
from coordination import store_rows
from node import downpour
from rooms import command, metric, wait_for
from servers import MariaDB
from wallets import (
    OLD_SECRET, OTHER_SECRET, at_once, await_events, await_postings, callback, info, post_callback,
    reserve, signed)

pytest_plugins = ["wallet_fixtures"]


def items_in_memory(node):
    return metric(node, "downpour_domain_items", 'domain="wallets"')


def test_a_top_up_counts_once_at_any_node(bank, name):
    wallet = f"user:{name}-安"
    body = {"payment": name, "fen": 500, "wallet": wallet, "extra": {"of the provider": [1]}}
    assert callback(bank[0], body) == "credited"
    assert info(bank[1], wallet) == (500, 0)
    assert [callback(node, body) for node in bank] == ["repeat"] * 3
    assert info(bank[2], wallet) == (500, 0)
    assert await_events(bank[0], "wallet.topped_up", name, 1) == [
        {"provider": "acme", "payment": name, "wallet": wallet, "fen": 500}]
    assert store_rows(bank[0], "SELECT peer, kind, fen FROM v1_postings WHERE wallet = ?",
                      wallet) == [("external:acme", "top_up", 500)]


def test_duplicates_at_all_nodes_at_once_count_once(bank, name, ann):
    for turn in range(3):
        body = {"payment": f"{name}-{turn}", "fen": 100, "wallet": ann}
        outcomes = at_once(bank, 9, lambda node, _, body=body: callback(node, body))
        assert sorted(outcomes) == ["credited"] + ["repeat"] * 8
    assert info(bank[0], ann) == (300, 0)


def test_one_payment_for_several_wallets_at_once_credits_one(bank, name):
    outcomes = at_once(bank, 9, lambda node, number: callback(
        node, {"payment": name, "fen": 100, "wallet": f"user:{name}-{number}"}))
    assert outcomes.count("credited") == 1 and outcomes.count(422) == 8
    assert [info(bank[0], f"user:{name}-{number}")[0] for number in range(9)] == [
        100 * (outcome == "credited") for outcome in outcomes]


def test_each_secret_of_a_provider_is_valid_and_payments_are_scoped_to_it(node, name, ann):
    body = {"payment": name, "fen": 100, "wallet": ann}
    assert callback(node, body, secret=OLD_SECRET) == "credited"
    assert callback(node, body) == "repeat"
    assert callback(node, body, provider="other", secret=OTHER_SECRET) == "credited"
    text = json.dumps(body)
    headers = signed(text)
    headers["webhook-signature"] = f"v1,AAAA v2,AAAA {headers['webhook-signature']}"
    assert node.request("POST", "/v1/payments/acme", headers, text).status == 200
    assert info(node, ann) == (200, 0)


def test_a_callback_that_is_not_authentic_or_recent_is_rejected(node, name, ann):
    body = {"payment": name, "fen": 100, "wallet": ann}
    assert callback(node, body, secret=OTHER_SECRET) == 401
    assert callback(node, body, provider="unknown") == 404
    for age in (400, -400):
        assert callback(node, body, age_seconds=age) == 401
    text = json.dumps(body)
    good = signed(text)
    wrong = [
        *({key: value for key, value in good.items() if key != missing} for missing in good),
        {**good, "webhook-id": "another"}, {**good, "webhook-signature": "v1,"},
        {**good, "webhook-signature": good["webhook-signature"][:-5]},
        {**good, "webhook-timestamp": str(int(good["webhook-timestamp"]) + 1)},
        signed(text + " ")]
    for headers in wrong:
        response = node.request("POST", "/v1/payments/acme", headers, text)
        assert (response.status, response.json()["type"]) == (
            401, "urn:downpour:problem:bad-signature"), headers
    assert info(node, ann) == (0, 0)
    assert callback(node, body, age_seconds=200) == "credited"


def test_a_bad_body_does_not_use_up_the_payment(node, name, ann):
    body = {"payment": name, "fen": 100, "wallet": ann}
    changes = [
        *({"fen": fen} for fen in (None, 0, -1, 1.5, "ten", 10**17 + 1, 2**64)),
        *({"payment": payment} for payment in (None, "", "x" * 256, "支付")),
        *({"wallet": wallet} for wallet in (None, "ann", "escrow:a", "external:acme", 7)),
        {"order": "00000000000zz"}]
    for wrong in ("", "[]", "{", *({**body, **change} for change in changes)):
        assert callback(node, wrong) == 400, wrong
    assert callback(node, body) == "credited"


def test_a_payment_with_other_values_is_rejected(bank, name, ann, bob):
    command(bank[0], f"STOCK.CREATE {name} UNITS 1 PRICE 100")
    order = reserve(bank[0], name, 1)
    body = {"payment": name, "fen": 100}
    assert callback(bank[0], {**body, "wallet": ann}) == "credited"
    for node, other in zip(bank, ({"wallet": ann, "fen": 101}, {"wallet": bob}, {"order": order})):
        assert callback(node, {**body, **other}) == 422, other
    assert (info(bank[0], ann), info(bank[0], bob)) == ((100, 0), (0, 0))
    assert command(bank[0], "ORDER.INFO", order)["payment"] is None


def test_a_callback_pays_an_order(bank, name):
    command(bank[0], f"STOCK.CREATE {name} UNITS 9 PRICE 150 LIMIT 2")
    order, another = (reserve(bank[0], name, user, 2) for user in (1, 2))
    body = {"payment": name, "fen": 300, "order": order}
    assert callback(bank[0], {**body, "fen": 150}) == 422
    for unknown in ("00000000000zz", "short"):
        assert callback(bank[0], {**body, "order": unknown}) == 404
    assert sorted(at_once(bank, 6, lambda node, _: callback(node, body))) == [
        "paid"] + ["repeat"] * 5
    paid = command(bank[1], "ORDER.INFO", order)
    assert (paid["state"], paid["payment"]) == ("paid", name)
    assert callback(bank[1], {**body, "order": another}) == 422
    assert callback(bank[2], {**body, "payment": f"{name}-second"}) == "refund"


def top_up_and_forget(node, body):
    """Tops a wallet up twice, and waits until only the store knows the payments."""
    assert callback(node, {**body, "payment": f"{body['payment']}-0"}) == "credited"
    assert callback(node, body) == "credited"
    # What stays in memory is the wallets of the user and of the provider.
    wait_for(lambda: items_in_memory(node), 2, "the end of the retention")


def test_an_old_payment_is_looked_up_in_the_store(start_node):
    node = start_node("--wallet-retention", "1s", env=wallets.SETTINGS)
    body = {"payment": "007", "fen": 100, "wallet": "user:张三"}
    top_up_and_forget(node, body)
    assert callback(node, body) == "repeat"
    assert callback(node, {**body, "fen": 101}) == 422
    assert callback(node, {**body, "wallet": "user:张四"}) == 422
    assert callback(node, {**body, "payment": "7"}) == "credited"
    assert node.stop() == 0
    assert callback(node.start(), body) == "repeat"
    assert info(node, "user:张三") == (300, 0)
    await_postings(node, "user:张三", [("top_up", 100)] * 3)


@pytest.mark.long
def test_an_old_payment_gets_503_while_the_store_is_down(directory, start_node, request):
    maria = MariaDB(directory / "maria", free_ports(1)[0])
    request.addfinalizer(maria.kill)
    node = start_node("--wallet-retention", "1s",
                      env={**wallets.SETTINGS, "DOWNPOUR_STORE_URL": maria.start().url})
    body = {"payment": "Old", "fen": 100, "wallet": "user:张三"}
    top_up_and_forget(node, body)
    assert callback(node, body) == "repeat"
    maria.kill()
    response = post_callback(node, body)
    assert response.status == 503 and "Retry-After" in response.headers
    assert node.request("GET", "/v1/wallets/user:1/history", listener="admin").status == 503
    assert callback(node, {**body, "payment": "old"}) == "credited"
    maria.start()
    assert callback(node, body) == "repeat"
    assert callback(node, {**body, "fen": 101}) == 422
    assert info(node, "user:张三") == (300, 0)
    wait_for(lambda: maria.number_of("SELECT count(*) FROM provider_payments"), 3, "the rows")


@pytest.mark.parametrize("secrets", [
    "acme:hunter2hunter2hunter2", "acme:whsec_hunter22", "hunter2"])
def test_a_bad_secret_stops_the_node_and_is_not_printed(directory, secrets):
    result = downpour("node", "--check-config", "--data", directory,
                      env={"DOWNPOUR_PAYMENT_SECRETS": secrets})
    assert result.returncode == 78 and "DOWNPOUR_PAYMENT_SECRETS" in result.stderr
    assert "hunter2" not in result.stdout + result.stderr


def test_a_callback_with_a_carts_total_pays_the_cart(bank, room):
    command(bank[0], f"GROUP.SET {room}")
    for sku in "ab":
        command(bank[1], f"STOCK.CREATE {room}{sku} UNITS 9 PRICE 100 GROUP {room}")
    old = command(bank[2], f"CART.RESERVE ann r {room}a=1")[1]
    cart = command(bank[0], f"CART.RESERVE ann s {room}a=1,{room}b=1 DUE 90,60 REPLACES {old}")[1]
    assert callback(bank[1], {"payment": f"{room}-old", "order": old, "fen": 100}) == "refund"
    assert callback(bank[1], {"payment": f"{room}-less", "order": cart, "fen": 90}) == 422
    body = {"payment": room, "order": cart, "fen": 150}
    assert [callback(node, body) for node in bank] == ["paid", "repeat", "repeat"]
    assert command(bank[0], f"CART.PAY {cart} {room}") == ["repeat"]
    assert [line["charged"] for line in command(bank[2], "CART.INFO", cart)["orders"]] == [90, 60]
