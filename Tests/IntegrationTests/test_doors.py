"""A rule holds at every door through which its subject can be reached."""

import functools
import itertools
import re

import pytest

from door_rules import RULES, WITHOUT_CARTS, WITHOUT_RULES
from doors import Site, declarations
from room_fixtures import shared_nodes, show_logs

DOORS = ["resp", "admin", "console", "cli", "file", "http", "ws", "callback", "shop"]
_numbers = itertools.count(1)


@pytest.fixture(scope="module")
def _site():
    with shared_nodes() as (directory, make):
        site = Site(directory, make)
        yield site
        site.shop.kill()


@pytest.fixture
def site(_site, request):
    show_logs(request, [_site.node, _site.shop])
    return _site


@functools.cache
def offered(site, door):
    return site.doors[door].commands()


def cell(rule, door, command):
    """The key of its scene or its reason; None if the door sends the rule's own case."""
    keys = f"{door} {command}", door
    return next((key for key in keys if key in rule.scenes or key in rule.reasons), None)


def listed(reasons):
    return {command for commands in reasons.values() for command in commands.split()}


@pytest.mark.parametrize("title", RULES)
def test_a_rule_holds_at_every_door(site, title):
    rule, wrong = RULES[title], []
    for door, command in itertools.product(DOORS, rule.cases):
        key, name = cell(rule, door, command), f"n{next(_numbers)}"
        if command not in offered(site, door) or key in rule.reasons:
            continue
        try:
            if key:
                reply = rule.scenes[key](site, name)
            else:
                given = rule.cases[command](site, name)
                # A phone's user is the subject's, unless the case names one.
                if door in ("http", "ws") and "host" not in given:
                    given.setdefault("user", name)
                reply = site.doors[door].send(command, given) + rule.after(site, name)
        except Exception as error:
            wrong.append(f"{door} {command}: cannot be tried: {error!r}")
            continue
        if not re.search(rule.reply, reply, re.DOTALL):
            wrong.append(f"{door} {command}: {reply}")
    assert not wrong, "\n".join(wrong)


def test_every_cell_has_a_test_or_a_reason(site):
    assert list(site.doors) == DOORS
    for title, rule in RULES.items():
        cells = [(door, command) for door in DOORS for command in rule.cases
                 if command in offered(site, door)]
        assert {command for _, command in cells} == set(rule.cases), f"{title}: unknown commands"
        keys = {one: cell(rule, *one) for one in cells}
        assert set(keys.values()) - {None} == {*rule.reasons, *rule.scenes}, f"{title}: unused"
        for (door, command), key in keys.items():
            assert key or site.doors[door].takes_commands, f"{title}: {door} {command} has no cell"


def test_every_change_has_its_rules_or_a_reason(site):
    changes = {command.replace(" ", "-") for name, door in site.doors.items()
               for command in offered(site, name) if not door.is_read(command)}
    ruled = {command for rule in RULES.values() for command in rule.cases}
    assert sorted((changes - ruled) ^ listed(WITHOUT_RULES)) == [], "update door_rules.py"


def test_every_command_with_an_order_takes_a_cart_or_has_a_reason():
    commands = {name for name, command in declarations().items() if name.startswith("ORDER.")
                or any(argument["name"] == "order" for argument in command["arguments"])}
    cases = RULES["whatever takes an order takes a cart"].cases
    assert commands - set(cases) == listed(WITHOUT_CARTS)
