"""Names of the data directory, and its removal under a running node."""

import shutil
import signal

import pytest

import wallets
from node import Node
from resp import Closed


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
