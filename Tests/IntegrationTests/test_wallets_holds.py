"""WALLET.HOLD, WALLET.CAPTURE and WALLET.VOID."""

from coordination import store_rows
from resp import Failure
from rooms import command, wait_for
from wallets import at_once, attempt, await_balances, await_postings, fund, hold, info, rejection

pytest_plugins = ["wallet_fixtures"]


def await_row(node, identifier, state, captured):
    wait_for(lambda: store_rows(node, "SELECT state, captured FROM v1_holds WHERE hold = ?",
                                identifier), [(state, captured)], f"the row of {identifier}")


def test_held_money_cannot_be_spent_and_is_captured_once(bank, ann, shop):
    fund(bank[0], 1000, ann)
    line = f"WALLET.HOLD {ann} {shop} 600 a TTL 3600"
    held = hold(bank[0], ann, shop, 600, "a")
    assert command(bank[1], line) == ["repeat", held]
    assert info(bank[2], ann) == (400, 600) and info(bank[2], shop) == (0, 0)
    assert command(bank[0], f"WALLET.HOLD {ann} {shop} 401 b TTL 60") == ["insufficient", None]
    assert command(bank[0], f"WALLET.TRANSFER {ann} {shop} 401 b") == ["insufficient", 400]
    for other in (line.replace(" 600 ", " 1 "), line.replace("TTL 3600", "TTL 60")):
        assert rejection(bank[0], other) == "MISMATCH"
    assert command(bank[1], "WALLET.CAPTURE", held) == ["captured"]
    assert command(bank[2], "WALLET.CAPTURE", held, 600) == ["repeat"]
    assert command(bank[0], "WALLET.VOID", held) == ["captured"]
    assert command(bank[0], line) == ["repeat", held]
    assert info(bank[0], ann) == (400, 0)
    await_balances(bank[0], {shop: 600})
    await_row(bank[0], held, "captured", 600)


def test_a_partial_capture_returns_the_rest(node, ann, shop):
    fund(node, 1000, ann)
    held = hold(node, ann, shop, 600, "a")
    assert command(node, "WALLET.CAPTURE", held, 250) == ["captured"]
    assert info(node, ann) == (750, 0)
    assert command(node, "WALLET.CAPTURE", held, 250) == ["repeat"]
    for rest in ("", "350", "250 FEE platform:fees 100"):
        assert rejection(node, f"WALLET.CAPTURE {held} {rest}") == "MISMATCH", rest
    await_balances(node, {ann: 750, shop: 250})


def test_a_fee_rounds_down_and_the_payee_gets_the_rest(node, name):
    # The last amount times its basis points exceeds 64 bits.
    cases = [(999, 250, 24), (39, 250, 0), (40, 250, 1), (7, 0, 0), (7, 10_000, 7), (1, 9_999, 0),
             (10**16 + 1, 9_999, 9_999 * 10**12)]
    expected = {}
    for number, (fen, points, fee) in enumerate(cases):
        payee, platform = f"merchant:{name}-{number}", f"platform:{name}-{number}"
        held = hold(node, f"external:downpour-load.{name}", payee, fen + 50, number)
        for outcome in ("captured", "repeat"):
            assert command(node, "WALLET.CAPTURE", held, fen, "FEE", platform, points) == [outcome]
        expected |= {payee: fen - fee, platform: fee}
    await_balances(node, {**expected, f"external:downpour-load.{name}": -sum(expected.values())})
    await_postings(node, f"platform:{name}-0", [("fee", 24)])
    await_postings(node, f"merchant:{name}-0", [("capture", 975)])


def test_a_voided_hold_returns_all_and_cannot_be_captured(node, ann, shop):
    fund(node, 100, ann)
    held = hold(node, ann, shop, 100, "a")
    assert command(node, "WALLET.VOID", held) == ["voided"]
    assert command(node, "WALLET.VOID", held) == ["repeat"]
    assert command(node, "WALLET.CAPTURE", held) == ["voided"]
    assert info(node, ann) == (100, 0)
    await_row(node, held, "voided", 0)


def test_a_hold_expires_by_itself(node, ann, shop):
    fund(node, 100, ann)
    brief, _ = hold(node, ann, shop, 60, "a", seconds=1), hold(node, ann, shop, 30, "b")
    wait_for(lambda: info(node, ann), (70, 30), "the expiry")
    assert command(node, "WALLET.CAPTURE", brief) == ["voided"]
    assert command(node, "WALLET.VOID", brief) == ["voided"]
    await_row(node, brief, "expired", 0)


def test_a_race_of_captures_and_voids_has_one_winner(bank, ann, shop):
    fund(bank[0], 100, ann)
    held = hold(bank[0], ann, shop, 100, "a")
    verbs = ["WALLET.CAPTURE", "WALLET.VOID"] * 6
    replies = at_once(bank, 12, lambda node, number: command(node, verbs[number], held)[0])
    captures, voids = sorted(replies[::2]), sorted(replies[1::2])
    is_captured = "captured" in voids
    assert (captures, voids) == ((["captured"] + ["repeat"] * 5, ["captured"] * 6) if is_captured
                                 else (["voided"] * 6, ["repeat"] * 5 + ["voided"]))
    await_balances(bank[0], {shop: 100 * is_captured, ann: 100 - 100 * is_captured})


def test_bad_input_leaves_a_hold_open(node, ann, shop):
    fund(node, 100, ann)
    held = hold(node, ann, shop, 100, "a")
    for unknown in ("nothing", "h" + "0" * 28, "h" + "f" * 28, held[:-8] + "0" * 8, held[:-1]):
        for verb in ("WALLET.CAPTURE", "WALLET.VOID"):
            assert rejection(node, verb, unknown) == "NOHOLD", unknown
    for rest in ("0", "101", "-1", "FEE platform:a 10001", "FEE fees 1", "FEE escrow:a 1"):
        assert rejection(node, f"WALLET.CAPTURE {held} {rest}") == "BADARG", rest
    assert rejection(node, f"WALLET.CAPTURE {held} FEE platform:a") in ("ERR", "BADARG")
    for seconds in (0, -1, 90 * 86_400 + 1):
        assert rejection(node, f"WALLET.HOLD {ann} {shop} 1 b TTL {seconds}") == "BADARG"
    assert rejection(node, f"WALLET.HOLD {ann} {shop} 1 b") in ("ERR", "BADARG")
    assert info(node, ann) == (0, 100)


def test_an_ended_hold_is_forgotten_and_an_open_one_outlasts_the_retention(forgetful, ann, shop):
    fund(forgetful, 100, ann)
    kept, ended = hold(forgetful, ann, shop, 60, "a"), hold(forgetful, ann, shop, 40, "b")
    command(forgetful, "WALLET.VOID", ended)
    wait_for(lambda: isinstance(attempt(forgetful, "WALLET.VOID", ended), Failure), True,
             "the end of the retention")
    assert rejection(forgetful, "WALLET.CAPTURE", ended) == "NOHOLD"
    assert command(forgetful, f"WALLET.HOLD {ann} {shop} 60 a TTL 3600") == ["repeat", kept]
    assert command(forgetful, "WALLET.CAPTURE", kept) == ["captured"]
    await_balances(forgetful, {ann: 40, shop: 60})
