"""Carts in each of their states, and their ends.

make_frozen_data.py freezes the first halves, and test_released_states.py runs the second ones.
"""

from collections import Counter
from typing import Any

from frozen import Site
from node import eventually
from rooms import wait_for
from wallets import rejection

Cart = dict[str, Any]
PRICES, UNITS = {"tea": 990, "cup": 500}, {"tea": 2, "cup": 1}
STOCK = 50
# What happens before and after the cut. Each step has its outcome last. `{0}` is the cart, and
# also its order of the SKU `{tea}`; `{1}` is its order of a cup. A cart is worth 2,480 fen.
PAY = "CART.PAY {0} p CHARGED 3720 paid"
REFUNDS = ["ORDER.REFUND {0} a 2970 RESTOCK 2 refunded", "ORDER.REFUND {1} a 750 refunded"]
BUY_LATE = "CART.PAY {0} p CHARGED 3720 late"
LATE = "CART.PAY {0} late refund"
SETTLE = "ORDER.REFUND {0} s 2480 PAYMENT late refunded"
CANCEL = "CART.CANCEL {0} cancelled"
# The steps, and at the end the state, the refunded fen and the units that stay sold.
LIVES = {
    "reserved": ([], [PAY], "paid", 0, UNITS),
    "reserved-cancelled": ([], [CANCEL], "cancelled", 0, {}),
    "paid": ([PAY], REFUNDS, "refunded", 3720, {"cup": 1}),
    "paid-listed": (["CART.PAY {0} p paid"], ["CART.CANCEL {0} paid"], "paid", 0, UNITS),
    "paid-twice": ([PAY, LATE], [SETTLE], "paid", 0, UNITS),
    "part-refunded": ([PAY, REFUNDS[0]], REFUNDS[1:], "refunded", 3720, {"cup": 1}),
    "refunded": ([PAY, *REFUNDS], [], "refunded", 3720, {"cup": 1}),
    "cancelled": ([CANCEL], [LATE, SETTLE], "cancelled", 0, {}),
    "due": ([CANCEL, LATE], [SETTLE], "cancelled", 0, {}),
    "settled": ([CANCEL, LATE, SETTLE], [], "cancelled", 0, {}),
    "expired": ([], [BUY_LATE], "paid", 0, UNITS),
    "expired-paid": ([BUY_LATE], REFUNDS, "refunded", 3720, {"cup": 1}),
    "expired-closed": (["STOCK.CLOSE {tea} OK"], [LATE, SETTLE], "expired", 0, {}),
    # Its hold ends while the nodes are down.
    "expiring": ([], [], "paid", 0, UNITS),
}
# These carts have SKUs of their own, with a hold of so many seconds.
BRIEF_HOLDS = {"expired": 1, "expired-paid": 1, "expired-closed": 1, "expiring": 100}


def take_steps(site: Site, cart: Cart, steps: list[str]) -> None:
    for step in steps:
        line, outcome = step.format(*cart["orders"], tea=f"{cart['sale']}-tea").rsplit(" ", 1)
        reply = site.call(line)
        assert reply in (outcome, [outcome]), (cart["life"], line, reply)


def await_state(site: Site, cart: Cart, state: str) -> None:
    line = f"CART.INFO {cart['orders'][0]}"
    wait_for(lambda: site.call(line)["state"], state, f"the state of the cart {cart['life']}")


def begin(site: Site, prefix: str, lives: list[str]) -> list[Cart]:
    carts = []
    site.call(f"GROUP.SET {prefix}-carts")
    for life in lives:
        sale = f"{prefix}-{life if life in BRIEF_HOLDS else 'carts'}"
        for item, price in PRICES.items():
            options = f"LIMIT 2 HOLD {BRIEF_HOLDS.get(life, 24 * 3600)} GROUP {prefix}-carts"
            site.call(f"STOCK.CREATE {sale}-{item} UNITS {STOCK} PRICE {price} {options}")
        lines = ",".join(f"{sale}-{item}={units}" for item, units in UNITS.items())
        line = f"CART.RESERVE {prefix}-{life} r {lines} TOTAL 2480 NOTE {life}"
        outcome, *reply = site.call(line)
        assert outcome == "reserved", line
        cart = {"life": life, "sale": sale, "line": line, "reply": reply, "orders": reply[3]}
        if life.startswith("expired"):
            await_state(site, cart, "expired")
        take_steps(site, cart, LIVES[life][0])
        carts.append(cart | {"info": site.call(f"CART.INFO {reply[0]}")})
    return carts


def skus(carts: list[Cart]) -> list[str]:
    return sorted({f"{cart['sale']}-{item}" for cart in carts for item in UNITS})


def assert_kept(found: Any, said: Any, what: str) -> None:
    """A later release may add fields to a map."""
    if isinstance(said, dict):
        for key in said:
            assert_kept(found.get(key), said[key], f"{what}, {key}")
    elif isinstance(said, list):
        for one, other in zip(found, said, strict=True):
            assert_kept(one, other, what)
    else:
        assert found == said, what


def finish(site: Site, carts: list[Cart]) -> None:
    sold = Counter()
    for cart in carts:
        _, steps, state, refunded, units = LIVES[cart["life"]]
        question = f"CART.INFO {cart['orders'][0]}"
        if cart["life"] == "expiring":
            # It expires 30 s after the start.
            assert site.call("CART.PAY", cart["orders"][0], "p") in (["paid"], ["late"])
        else:
            assert_kept(site.call(question), cart["info"], cart["line"])
        outcome = "ended" if cart["info"]["state"] in ("cancelled", "expired") else "repeat"
        again = site.call(cart["line"])
        assert again == [outcome, *cart["reply"]], (cart["line"], again)
        assert rejection(site.nodes[0], "ORDER.PAY", cart["orders"][1], "alone") == "BADARG"
        take_steps(site, cart, steps)
        await_state(site, cart, state)
        info = site.call(question)
        assert (info["refunded"], info["due"]) == (refunded, []), cart["line"]
        sold.update({f"{cart['sale']}-{item}": count for item, count in units.items()})
    for sku in skus(carts):
        site.call("STOCK.CLOSE", sku)

        def is_closed(sku: str = sku) -> bool:
            info = site.call("STOCK.INFO", sku)
            found = [info[key] for key in ("state", "sold", "returned")]
            assert found == ["closed", sold[sku], STOCK - sold[sku]], info
            return True

        eventually(is_closed, what=f"the totals of {sku}")
