"""Names of the data directory, its copies, and its removal under a running node."""

import json
import shutil
import signal

import pytest

import wallets
from cluster import Cluster
from node import Node, downpour, eventually
from recovery import losses, recover, recovered
from resp import Closed, Failure
from rooms import command


def problems(node):
    shown = downpour("cluster", "status", "--json", "--admin", node.ready["admin"], env=node.env)
    return [problem["kind"] for problem in json.loads(shown.stdout)["problems"]]


def test_a_relative_name_of_one_letter_works(directory, monkeypatch):
    monkeypatch.chdir(directory)
    node = Node(directory / "node", "--data", "d")
    try:
        node.start()
        assert node.resp().call("PING") == "PONG"
        assert any((directory / "d").iterdir())
    finally:
        node.kill()


def test_nothing_is_acknowledged_after_the_directory_was_removed(start_node):
    node = start_node()
    wallets.fund(node, 100, "user:1")
    connection = node.resp()
    node.data.rename(node.directory / "removed")
    shutil.rmtree(node.directory / "removed", ignore_errors=True)
    with pytest.raises((Closed, OSError)):
        connection.call("WALLET.TRANSFER", "user:1", "user:2", 1, "a")
    assert node.wait() == -signal.SIGABRT


def test_an_idle_node_stops_when_its_directory_is_moved(start_node):
    node = start_node()
    node.data.rename(node.directory / "elsewhere")
    assert node.wait() == -signal.SIGABRT
    assert str(node.data) in node.log()


def stopped_with_pools(start_node):
    node = start_node()
    with node.resp() as connection:
        connection.call("STOCK.CREATE sku UNITS 1 PRICE 5")
        for rain in "open", "held", "later":
            connection.call(f"RAIN.CREATE {rain} AMOUNT 100 COUNT 10")
        connection.call("RAIN.PAUSE held")
    assert node.stop() == 0
    return node


@pytest.mark.parametrize("in_place", [False, True])
def test_an_older_copy_sells_nothing_and_repeats_no_order_id(start_node, directory, in_place):
    node = stopped_with_pools(start_node)
    copy = shutil.copytree(node.data, directory / "copy")
    outcome, order = node.start().resp().call("STOCK.RESERVE sku ann 1 a")[:2]
    assert outcome == "reserved"
    node.kill()
    for path in node.data.iterdir():
        if not (in_place and path.name == "birthmark"):
            shutil.rmtree(path) if path.is_dir() else path.unlink()
    shutil.copytree(copy, node.data, dirs_exist_ok=True)

    connection = node.start().resp()
    assert connection.call("STOCK.RESERVE sku bob 1 b")[0] == "paused"
    assert recover(node, "--yes").returncode == 1
    assert recovered(node, "--copy", "older")["copy"] == "older"
    assert connection.call("STOCK.RESERVE sku bob 1 b")[0] == "paused"
    assert (node.data / "payments-pause.json").exists()
    connection.call("STOCK.RESUME sku")
    outcome, other = connection.call("STOCK.RESERVE sku bob 1 b")[:2]
    assert outcome == "reserved" and other != order


@pytest.mark.long
def test_the_end_of_a_shows_pause_runs_no_pool_of_a_copy(start_node, directory):
    node = stopped_with_pools(start_node).start()

    def show(action):
        reply = node.request("POST", f"/v1/shows/live/{action}", listener="admin").json()
        return reply["pools"][0].get("problem") or ""

    def reserve():
        return command(node, "STOCK.RESERVE sku bob 1 b")[0]

    command(node, "ROOM.ATTACH live STOCK sku")
    assert show("pause") == ""
    assert node.stop() == 0
    shutil.copytree(node.data.rename(directory / "old"), node.data)
    node.start()
    assert "downpour recover" in show("resume") and reserve() == "paused"
    with pytest.raises(Failure, match="downpour recover"):
        node.resp().call("RAIN.RESUME held")
    recovered(node, "--copy", "older")
    assert show("pause") == ""
    assert "resume it by itself" in show("resume") and reserve() == "paused"
    command(node, "STOCK.RESUME sku")
    assert reserve() == "reserved"


@pytest.mark.long
def test_a_moved_directory_resumes_the_pools_that_its_start_has_paused(start_node, directory):
    node = stopped_with_pools(start_node)
    shutil.copytree(node.data.rename(directory / "old"), node.data)
    assert node.start().resp().call("RAIN.GRAB open ann")[0] == "paused"
    node.resp().call("RAIN.PAUSE later")
    node.kill()
    found = losses(node.start())
    assert found["isCopy"]
    assert (found["pausedRains"], found["pausedSkus"]) == (["held", "later", "open"], ["sku"])
    assert problems(node) == ["directory_copied"]
    assert recover(node, "--dry-run").returncode == 1
    recovered(node, "--copy", "moved")
    assert problems(node) == []
    connection = node.resp()
    eventually(lambda: connection.call("RAIN.GRAB open ann")[0] == "granted")
    assert connection.call("STOCK.RESERVE sku ann 1 a")[0] == "reserved"
    for rain in "held", "later":
        assert connection.call(f"RAIN.GRAB {rain} ann")[0] == "paused"
    node.kill()
    assert not losses(node.start())["isCopy"]


def test_a_start_on_the_original_of_a_moved_directory_is_noticed(start_node, directory):
    node = stopped_with_pools(start_node)
    place = node.options.index(node.data)
    node.options[place] = shutil.copytree(node.data, directory / "new")
    recovered(node.start(), "--copy", "moved")
    node.kill()
    node.options[place] = node.data
    assert node.start().resp().call("STOCK.RESERVE sku bob 1 b")[0] == "paused"


@pytest.mark.long
def test_a_copy_has_other_nodes_pause_the_pools_of_its_slices(directory, make_node):
    first, second, _ = Cluster(directory, make_node, cores=1).start().nodes.values()
    skus = [f"s{number}" for number in range(9)]
    for sku in skus:
        command(first, f"STOCK.CREATE {sku} UNITS 640 SLICES 64")
    assert second.stop() == 0
    shutil.copytree(second.data.rename(directory / "old"), second.data)
    second.start()

    def states():
        return {command(first, f"STOCK.INFO {sku}")["state"] for sku in skus}

    eventually(lambda: states() == {"paused"})
    recovered(second, "--copy", "moved")
    assert states() == {"open"}


def test_new_permissions_and_a_missing_mark_show_no_copy(start_node):
    node = stopped_with_pools(start_node)
    mark = node.data / "birthmark"
    for change in (lambda: mark.chmod(0o660), mark.unlink):
        change()
        assert not losses(node.start())["isCopy"]
        node.kill()
    assert node.start().resp().call("RAIN.GRAB open ann")[0] == "granted"
