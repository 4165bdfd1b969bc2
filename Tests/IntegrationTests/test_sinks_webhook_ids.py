"""A `webhook-id` is unique and never changes, and an old dead letter is not replayed unasked."""

import re
import shutil
import sqlite3
from contextlib import closing

import pytest

from frozen import Fixture, thaw
from node import downpour, eventually
from sinks import Receiver, dead_letters, fire, wait_for

SHOP = "webhook:shop"


@pytest.fixture
def receiver():
    with Receiver() as made:
        yield made


def headers(receiver, subject):
    return [one.headers["webhook-id"] for one in receiver.requests
            if one.event["subject"] == subject]


def change_store(node, statement, *values):
    with closing(sqlite3.connect(node.data / "store.sqlite")) as store, store:
        assert store.execute(statement, values).rowcount > 0


@pytest.mark.parametrize("option", ["", " batch=2"])
def test_two_installations_share_no_id(start_node, receiver, directory, option):
    env = {"DOWNPOUR_WEBHOOKS": receiver.env["DOWNPOUR_WEBHOOKS"] + option}
    for count in (1, 2):
        node = start_node(env=env)
        fire(node, "t")
        eventually(lambda count=count: len(receiver.requests) == count)
        assert node.stop() == 0
        shutil.rmtree(node.data)
    first, second = (one.event[0] if option else one.event for one in receiver.requests)
    assert first["id"] == second["id"]
    ids = {one.headers["webhook-id"] for one in receiver.requests}
    assert len(ids) == 2
    assert option or all(re.fullmatch(r"\d+-\d+-\d{13}-[0-9a-f]{16}", one) for one in ids)


def test_an_entry_that_is_issued_again_after_a_restore_has_another_id(
        start_node, receiver, directory):
    node = start_node(env=receiver.env)
    fire(node, "before")
    receiver.wait_for(["before"])
    assert node.stop() == 0
    # A node that notices the copy writes further entries.
    shutil.copytree(node.data, directory / "copy", ignore=shutil.ignore_patterns("birthmark"))
    for count in (1, 2):
        node.start()
        fire(node, "t")
        eventually(lambda count=count: len(headers(receiver, "t")) == count)
        assert node.stop() == 0
        shutil.rmtree(node.data)
        shutil.copytree(directory / "copy", node.data)
    assert len({one.event["id"] for one in receiver.requests if one.event["subject"] == "t"}) == 1
    assert len(set(headers(receiver, "t"))) == 2


@pytest.mark.long
def test_an_earlier_event_keeps_its_id(directory, make_node, receiver):
    receiver.reply = lambda event: 422 if event["subject"] == "new" else 204
    hook = {"DOWNPOUR_WEBHOOKS": receiver.env["DOWNPOUR_WEBHOOKS"] + " events=timer.*"}
    site, recorded = thaw(Fixture("node", 24), directory, make_node, hook)
    [node], statuses = site.nodes, recorded["deliveries"][0]["sink"]
    [dead] = (subject for subject, status in statuses.items() if status == 422)
    fire(node, "new")
    wait_for(node, SHOP, deadLetters=2)
    assert node.stop() == 0
    # As in a store that is restored from before the upgrade.
    change_store(node, "DELETE FROM cursors WHERE lane = '#webhook-ids'")
    node.start()
    receiver.reply = lambda event: 204
    replay = downpour("outbox", "replay", "--all", "--data", node.data, env=site.clock.env)
    # The third is a group's dead letter.
    assert replay.stdout == "3 replayed\n"
    receiver.wait_for([dead, "new"])
    [old], [new] = set(headers(receiver, dead)), set(headers(receiver, "new"))
    assert re.fullmatch(r"\d+-\d+", old) and re.fullmatch(r"\d+-\d+-\d{13}-downpour", new)


def test_the_route_replays_an_old_dead_letter_only_with_consent(start_node, receiver):
    receiver.reply = lambda event: 422
    node = start_node(env=receiver.env)
    fire(node, "old")
    [letter] = eventually(lambda: dead_letters("--data", node.data))
    change_store(node, "UPDATE sink_retries SET happened_at = happened_at - 91 * 86400000")
    receiver.reply = lambda event: 204
    path = f"/v1/sinks/{SHOP}/events/{letter['id']}/replay"
    response = node.request("POST", path, listener="admin")
    assert response.status == 409 and "old=true" in response.json()["detail"]
    assert len(dead_letters("--data", node.data)) == 1
    assert node.request("POST", path + "?old=true", listener="admin").status == 200
    receiver.wait_for(["old"])


def test_an_old_dead_letter_needs_consent(start_node, receiver):
    receiver.reply = lambda event: 422
    node = start_node(env=receiver.env)
    fire(node, "old", "recent")
    wait_for(node, SHOP, deadLetters=2)
    eventually(lambda: len(dead_letters("--data", node.data)) == 2)
    assert node.stop() == 0
    [time] = [one["event"]["time"] for one in dead_letters("--data", node.data)
              if one["event"]["subject"] == "old"]
    change_store(node, "UPDATE sink_retries SET body = REPLACE(body, ?, ?) WHERE subject = 'old'",
                 time, "2020-01-01T00:00:00.000Z")

    result = downpour("outbox", "replay", "--all", "--data", node.data)
    assert (result.returncode, result.stdout) == (1, "1 replayed\n")
    assert "over 90 days old: 1" in result.stderr and "--yes" in result.stderr
    assert [one["event"]["subject"] for one in dead_letters("--data", node.data)] == ["old"]
    result = downpour("outbox", "replay", "--all", "--yes", "--data", node.data)
    assert (result.returncode, result.stdout) == (0, "1 replayed\n")
