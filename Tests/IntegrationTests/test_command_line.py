"""A flag that a subcommand does not know is a usage error, and never one of its values."""

import json

import pytest

from node import downpour
from rooms import command, wait_for
from wallets import fund, info, reserve

pytest_plugins = ["wallet_fixtures"]


def cli(node, *words):
    return downpour(*words[:2], "--admin", node.ready["admin"], "--json", *words[2:])


def test_a_flag_does_not_become_the_request_id_of_a_full_refund(node, name, shop):
    fund(node, 9000, f"user:{name}")
    command(node, f"STOCK.CREATE {name} UNITS 1 PRICE 9000")
    order = reserve(node, name, name)
    command(node, "ORDER.PAY", order, "p", "WALLET", shop)
    for flags in ["--dry-run", "--amount=5000", "--amount 5000", "--fen 5000", "--restock 1", "-n",
                  "-dryRun", "-a5000", "first --dry-run", "--dry-run --"]:
        result = cli(node, "refund", "create", order, *flags.split())
        assert result.returncode == 64 and "Usage: " in result.stderr, (flags, result)
    assert int(command(node, "ORDER.INFO", order)["refunded"]) == 0

    wait_for(lambda: info(node, shop), (9000, 0), "the shop's money")
    result = cli(node, "refund", "create", order, "--", "--odd-id", 5000)
    assert result.returncode == 0, result
    wait_for(lambda: info(node, f"user:{name}"), (5000, 0), "the refund")


@pytest.mark.parametrize("option", ["BURST 7", "--burst 7", "--burst=7", "-- --burst 7"])
def test_each_spelling_of_an_option_means_the_same(node, name, option):
    result = cli(node, "rate", "take", name, 1, 3_600_000, *option.split())
    assert json.loads(result.stdout)["remaining"] == 6, result


@pytest.mark.parametrize("line, error", [
    ("lock acquire job --force 1000", 'Unknown option "--force"'),
    ("lock acquire job --wait 1000", "owner is missing before --wait"),
    ("rate take key 1 1000 --burst --cost 2", "the value of --burst is missing before --cost"),
    ("user ban --everyone", 'Unknown option "--everyone"'),
    ("rain close gala --dry-run", "Unknown option '--dry-run'"),
])
def test_the_error_names_the_flag(node, line, error):
    result = cli(node, *line.split())
    assert result.returncode == 64 and error in result.stderr, result


def test_a_value_may_look_like_a_flag_after_two_hyphens(node, name):
    assert cli(node, "lock", "acquire", name, "--", "--wait", 60_000).returncode == 0
    assert command(node, "LOCK.INFO", name)["owner"] == "--wait"
