"""Names of the data directory."""

from node import Node


def test_a_relative_name_of_one_letter_works(directory, monkeypatch):
    monkeypatch.chdir(directory)
    node = Node(directory / "node", "--data", "d")
    try:
        node.start()
        assert node.resp().call("PING") == "PONG"
        assert any((directory / "d").iterdir())
    finally:
        node.kill()
