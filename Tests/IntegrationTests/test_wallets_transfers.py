"""WALLET.TRANSFER: outcomes, request ids, names, limits and races."""

import collections
import random

import pytest

from coordination import pipeline
from node import downpour
from resp import Failure
from rooms import command, wait_for
from wallets import at_once, attempt, await_balances, balances, fund, info, rejection, retried

pytest_plugins = ["wallet_fixtures"]
MOST_FEN = 10**17


def test_a_transfer_debits_at_once_and_credits_once(bank, ann, bob):
    assert info(bank[0], ann) == (0, 0)
    assert command(bank[0], "WALLET.TRANSFER", ann, bob, 1, "a") == ["insufficient", 0]
    fund(bank[0], 1000, ann)
    assert command(bank[0], "WALLET.TRANSFER", ann, bob, 300, "a") == ["transferred", 700]
    for node in bank:
        assert info(node, ann) == (700, 0)
        assert command(node, "WALLET.TRANSFER", ann, bob, 300, "a") == ["repeat", 700]
    assert command(bank[1], "WALLET.TRANSFER", ann, bob, 701, "b") == ["insufficient", 700]
    assert command(bank[2], "WALLET.TRANSFER", ann, bob, 700, "b") == ["transferred", 0]
    assert command(bank[2], "WALLET.TRANSFER", ann, bob, 300, "a") == ["repeat", 0]
    await_balances(bank[1], {ann: 0, bob: 1000})


def test_only_an_external_wallet_goes_below_zero(node, name, ann):
    for kind in ("user", "merchant", "platform"):
        assert command(node, f"WALLET.TRANSFER {kind}:{name} {ann} 5 a") == ["insufficient", 0]
    bank = f"external:downpour-load.{name}"
    assert command(node, f"WALLET.TRANSFER {bank} {ann} 5 a") == ["transferred", -5]
    await_balances(node, {ann: 5})
    assert command(node, f"WALLET.TRANSFER {ann} {bank} 2 a") == ["transferred", 3]
    await_balances(node, {bank: -3})


def test_a_request_id_belongs_to_its_payer_and_its_values(node, ann, bob, shop):
    fund(node, 100, ann, bob)
    for payer in (ann, bob):
        assert command(node, f"WALLET.TRANSFER {payer} {shop} 10 a MEMO tea") == ["transferred", 90]
    for line in (f"TRANSFER {ann} {shop} 11 a MEMO tea", f"TRANSFER {ann} {bob} 10 a MEMO tea",
                 f"TRANSFER {ann} {shop} 10 a MEMO rum", f"TRANSFER {ann} {shop} 10 a",
                 f"HOLD {ann} {shop} 10 a TTL 60"):
        assert rejection(node, f"WALLET.{line}") == "MISMATCH", line
    assert command(node, f"WALLET.TRANSFER {ann} {shop} 10 A MEMO tea") == ["transferred", 80]
    await_balances(node, {ann: 80, bob: 90, shop: 30})


@pytest.mark.long
def test_a_request_id_stays_used_after_the_retention(forgetful, name, ann):
    line = f"WALLET.TRANSFER external:downpour-load.{name} {ann} 5 a"
    assert pipeline(forgetful, [line, line]) == [["transferred", -5], ["repeat", -5]]
    wait_for(lambda: getattr(attempt(forgetful, line), "code", None), "USED",
             "the end of the retention")
    assert info(forgetful, f"external:downpour-load.{name}") == (-5, 0)


def test_a_full_table_of_request_ids_rejects_new_ones_until_old_ones_expire(start_node):
    node = start_node("--cores", 1, "--wallet-requests", 50, "--wallet-retention", "2s")
    lines = [f"WALLET.TRANSFER external:bank user:1 1 r{number}" for number in range(100)]
    *replies, again = pipeline(node, [*lines, lines[0]])
    full = [reply for reply in replies if isinstance(reply, Failure)]
    assert {reply.code for reply in full} == {"FULL"} and "--wallet-requests" in full[0].text
    accepted = len(replies) - len(full)
    assert 0 < accepted <= 50
    assert again == ["repeat", -accepted]
    wait_for(lambda: attempt(node, lines[-1]), ["transferred", -accepted - 1], "room for an id")
    await_balances(node, {"user:1": accepted + 1})


def test_names_that_differ_anywhere_are_different_wallets(node, name):
    ids = [name, name.upper(), name + " ", name + ":x", name + "\0", name + "张三", name + "张四",
           name + "é", name + "e\u0301",
           *(name.ljust(size - 1, "x") + last for size in (8, 9, 14, 15, 128) for last in "ab")]
    names = [f"{kind}:{one}" for kind in ("user", "merchant", "platform") for one in ids]
    expected = {wallet: fen for fen, wallet in enumerate(names, 1)}
    retried(node, [["WALLET.TRANSFER", f"external:downpour-load.{name}", wallet, fen, fen]
                   for wallet, fen in expected.items()])
    await_balances(node, expected)
    for wallet, fen in expected.items():
        def postings(wallet=wallet):
            return [one["fen"] for one in command(node, "WALLET.HISTORY", wallet)[1]]
        wait_for(postings, [fen], f"the history of {wallet!r}")


def test_leading_zeros_count_except_in_the_number_of_a_user(node):
    fund(node, 70, "user:7", "merchant:007", f"user:0{2**64}")
    assert balances(node, ["user:7", "merchant:007", "merchant:7", f"user:{2**64}"]) == {
        "user:7": 70, "merchant:007": 70, "merchant:7": 0, f"user:{2**64}": 0}
    assert rejection(node, "WALLET.TRANSFER user:07 merchant:7 1 a") == "BADARG"
    assert command(node, "WALLET.TRANSFER user:7 merchant:7 1 a") == ["transferred", 69]


def test_bad_input_moves_nothing(node, ann, bob):
    fund(node, 100, ann)
    names = ["", "ann", "user:", ":1", "USER:1", "bank:1", "user:" + "x" * 129, b"user:\xff"]
    bad = [
        *([one, bob, 1, "a"] for one in [*names, "escrow:r"]),
        *([ann, one, 1, "a"] for one in [*names, "escrow:r", ann]),
        *([ann, bob, fen, "a"] for fen in (0, -1, "", "1.5", "ten", MOST_FEN + 1, 2**63, 2**64)),
        *([ann, bob, 1, request] for request in ("", "-", "x" * 256)),
        *([ann, bob, 1, "a", "MEMO", memo] for memo in ("x" * 257, b"\xff"))]
    commands = [*(["WALLET.TRANSFER", *words] for words in bad),
                *([verb, one] for verb in ("WALLET.INFO", "WALLET.HISTORY") for one in names)]
    for words, reply in zip(commands, retried(node, commands)):
        assert isinstance(reply, Failure) and reply.code == "BADARG", (words, reply)
    for rest in ("1", "1 a MEMO", "1 a NOTE x", "1 a MEMO x MEMO y"):
        assert rejection(node, f"WALLET.TRANSFER {ann} {bob} {rest}") in ("ERR", "BADARG"), rest
    assert command(node, "WALLET.TRANSFER", ann, bob, 1, "a", "MEMO", "x" * 256) == [
        "transferred", 99]


def test_the_money_that_is_issued_has_a_limit_so_that_no_balance_overflows(start_node):
    node = start_node()
    shards = len(command(node, "SHARDS"))
    most = 2**61 // shards
    assert rejection(node, f"WALLET.TRANSFER external:bank user:1 {most + 1} a") == "FULL"
    assert command(node, f"WALLET.TRANSFER external:bank user:1 {most} a") == ["transferred", -most]
    assert rejection(node, "WALLET.TRANSFER external:bank user:1 1 b") == "FULL"
    assert rejection(node, "WALLET.HOLD external:bank user:1 1 b TTL 60") == "FULL"
    # More providers than shards cannot exceed the limit of all shards together.
    replies = retried(node, [f"WALLET.TRANSFER external:downpour-load.{number} user:1 {most} a"
                             for number in range(5 * shards)])
    assert {reply.code for reply in replies if isinstance(reply, Failure)} == {"FULL"}
    total = most * (1 + replies.count(["transferred", -most]))
    assert 2**60 < total <= 2**61
    await_balances(node, {"user:1": total})
    command(node, "WALLET.TRANSFER user:1 external:bank 7 back")
    await_balances(node, {"external:bank": 7 - most})
    assert command(node, "WALLET.TRANSFER external:bank user:1 7 b") == ["transferred", -most]


@pytest.mark.parametrize("option", [
    "--wallet-retention=999ms", "--wallet-retention=366d", "--wallet-requests=0"])
def test_a_setting_out_of_range_is_named(directory, option):
    result = downpour("node", "--check-config", "--data", directory, option)
    assert result.returncode in (64, 78) and option.split("=")[0][2:] in result.stderr


def test_racing_connections_cannot_overdraw_a_wallet(bank, ann, shop):
    fund(bank[0], 1000, ann)

    def spend(node, number):
        verb, rest = ("HOLD", "TTL 3600") if number % 4 == 0 else ("TRANSFER", "")
        return [reply[0] for reply in retried(node, [
            f"WALLET.{verb} {ann} {shop} 7 {number}-{turn} {rest}" for turn in range(20)])]
    outcomes = collections.Counter(sum(at_once(bank, 24, spend), []))
    assert outcomes["transferred"] + outcomes["held"] == 1000 // 7
    assert outcomes["insufficient"] == 24 * 20 - 1000 // 7
    assert info(bank[1], ann) == (1000 % 7, 7 * outcomes["held"])
    await_balances(bank[2], {shop: 7 * outcomes["transferred"]})


def test_one_request_at_all_nodes_at_once_pays_once(bank, ann, bob):
    fund(bank[0], 100, ann)
    replies = at_once(bank, 12, lambda node, _: command(node, f"WALLET.TRANSFER {ann} {bob} 30 a"))
    assert sorted(replies) == [["repeat", 70]] * 11 + [["transferred", 70]]
    await_balances(bank[0], {ann: 70, bob: 30})


def test_a_hot_wallet_gets_every_credit(bank, name, shop):
    payers = [f"user:{name}-{number}" for number in range(200)]
    fund(bank[0], 100, *payers)
    replies = at_once(bank, 6, lambda node, number: retried(
        node, [["WALLET.TRANSFER", payer, shop, number + 1, number] for payer in payers]))
    assert {reply[0] for reply in sum(replies, [])} == {"transferred"}
    await_balances(bank[1], {shop: 21 * len(payers), **dict.fromkeys(payers, 79)})


def test_wallets_that_pay_each_other_end_with_what_the_replies_say(bank, name):
    names = [f"user:{name}-{number}" for number in range(8)]
    fund(bank[0], 100, *names)

    def trade(node, number):
        draw, changes = random.Random(number), collections.Counter()
        for turn in range(25):
            (payer, payee), fen = draw.sample(names, 2), draw.randint(1, 90)
            outcome, left = command(node, "WALLET.TRANSFER", payer, payee, fen, f"{number}-{turn}")
            assert left >= 0
            if outcome != "insufficient":
                changes.update({payer: -fen, payee: fen})
        return changes
    changes = at_once(bank, 6, trade)
    assert all(changes)
    await_balances(bank[0], {one: 100 + sum(change[one] for change in changes) for one in names})
