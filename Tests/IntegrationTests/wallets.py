"""What the tests of wallets do as back ends, payment providers and phones."""

import base64
import itertools
import json
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta

from standardwebhooks import Webhook

import rooms
import tokens
from coordination import pipeline, store_rows
from node import eventually
from raw_websocket import PATIENCE_SECONDS
from resp import Failure
from rooms import command, wait_for

OLD_SECRET, SECRET, OTHER_SECRET = (
    "whsec_" + base64.b64encode(bytes(range(start, start + 32))).decode() for start in (0, 99, 224))
# The provider `acme` is replacing its secret, so it has two.
SETTINGS = {
    **rooms.UNLIMITED,
    "DOWNPOUR_PAYMENT_SECRETS": f"acme:{OLD_SECRET},acme:{SECRET},other:{OTHER_SECRET}"}
_numbers = itertools.count(1)


def retried(node, commands):
    """The replies to a pipeline. A command that says to retry is sent again on its own."""
    replies = pipeline(node, commands)
    for index, reply in enumerate(replies):
        if isinstance(reply, Failure) and reply.code in ("TRYAGAIN", "UNKNOWN"):
            words = commands[index]
            replies[index] = attempt(node, *([words] if isinstance(words, str) else words))
    return replies


def attempt(node, *words):
    """The reply to a command, or its final error."""
    try:
        return command(node, *words)
    except Failure as failure:
        return failure


def first_reply(node, outcome, *words):
    """The reply to a new request. If an attempt has got UNKNOWN, `repeat` counts as `outcome`.

    After TRYAGAIN it does not, because that promises that the attempt has had no effect.
    """
    deadline, is_unknown = time.monotonic() + PATIENCE_SECONDS, False
    with node.resp(protocol=3, timeout=PATIENCE_SECONDS) as connection:
        while True:
            try:
                reply = connection.call(*words)
            except Failure as failure:
                if failure.code not in ("TRYAGAIN", "UNKNOWN") or time.monotonic() > deadline:
                    raise
                is_unknown |= failure.code == "UNKNOWN"
                time.sleep(0.02)
            else:
                return [outcome, *reply[1:]] if is_unknown and reply[0] == "repeat" else reply


def rejection(node, *words):
    """The first word of the error of a command that must fail."""
    reply = attempt(node, *words)
    assert isinstance(reply, Failure), f"{words} got {reply}"
    return reply.code


def at_once(nodes, count, work):
    """The results of `work(node, number)` on `count` threads, which take the nodes in turn."""
    barrier = threading.Barrier(count)

    def run(number):
        barrier.wait(PATIENCE_SECONDS)
        return work(nodes[number % len(nodes)], number)
    with ThreadPoolExecutor(count) as pool:
        return list(pool.map(run, range(count)))


def info(node, wallet):
    """A wallet's balance, and what is held of it."""
    reply = command(node, "WALLET.INFO", wallet)
    return reply["balance"], reply["held"]


def balances(node, wallets):
    replies = retried(node, [["WALLET.INFO", wallet] for wallet in wallets])
    return {wallet: reply["balance"] for wallet, reply in zip(wallets, replies)}


def await_balances(node, expected):
    """Waits for credits, which follow the reply to their debit."""
    wait_for(lambda: balances(node, list(expected)), expected, "the balances")


def fund(node, fen, *wallets):
    """Pays `fen` into each of these empty wallets, and waits until it has arrived."""
    retried(node, [["WALLET.TRANSFER", "external:bank", wallet, fen, f"fund-{next(_numbers)}"]
                   for wallet in wallets])
    await_balances(node, dict.fromkeys(wallets, fen))


def hold(node, payer, payee, fen, request, seconds=3600):
    outcome, identifier = first_reply(
        node, "held", "WALLET.HOLD", payer, payee, fen, request, "TTL", seconds)
    assert outcome == "held"
    return identifier


def reserve(node, sku, user, quantity=1, request="r"):
    outcome, order, _ = first_reply(node, "reserved", "STOCK.RESERVE", sku, user, quantity, request)
    assert outcome == "reserved"
    return order


def await_postings(node, wallet, expected):
    """Waits until the store has these (kind, fen) of a wallet, in any order, and no others."""
    wait_for(lambda: sorted(store_rows(
        node, "SELECT kind, fen FROM v1_postings WHERE wallet = ?", wallet)),
        sorted(expected), f"the postings of {wallet}")


def await_events(node, kind, subject, count):
    """The data of the outbox's events of one type and subject, once there are `count`."""
    def found():
        rows = store_rows(node, "SELECT data FROM outbox WHERE type = ? AND subject = ?",
                          kind, subject)
        return len(rows) >= count and [json.loads(data) for data, in rows]
    return eventually(found, PATIENCE_SECONDS, f"{count} events {kind} of {subject}")


def signed(text, secret=SECRET, age_seconds=0):
    """The headers that a provider sends with this body."""
    message, moment = f"msg_{next(_numbers)}", datetime.now(UTC) - timedelta(seconds=age_seconds)
    return {"webhook-id": message, "webhook-timestamp": str(int(moment.timestamp())),
            "webhook-signature": Webhook(secret).sign(message, moment, text)}


def post_callback(node, body, provider="acme", **signing):
    """One attempt of a provider. The body is an object, or the text to send."""
    text = (body if isinstance(body, str) else json.dumps(body, ensure_ascii=False)).encode()
    return node.request("POST", f"/v1/payments/{provider}", signed(text, **signing), text)


def insisting(request):
    """The first HTTP response that does not say to retry."""
    def final():
        response = request()
        assert response.status not in (503, 504), response.body
        return response
    return eventually(final, 2 * PATIENCE_SECONDS, "a final response")


def callback(node, body, **options):
    """The outcome of a callback if its status is 200, and otherwise the status."""
    response = insisting(lambda: post_callback(node, body, **options))
    return response.json()["outcome"] if response.status == 200 else response.status


def phone(node, user, path):
    return insisting(lambda: node.request("GET", path, tokens.bearer(rooms.token(user))))
