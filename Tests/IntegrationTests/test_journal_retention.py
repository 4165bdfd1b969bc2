"""Journal files go by their retention, whatever shards they hold."""

import pytest

from cluster import Cluster
from node import downpour, eventually

SHORT = {"DOWNPOUR_RETENTION": "0s", "DOWNPOUR_SEGMENT_BYTES": str(1 << 17)}


def files(node):
    return {file.name for file in (node.data / "journal").iterdir() if file.name[0].isdigit()}


def outlive_journal(node):
    """Writes to a few shards until the node's present journal files are gone."""
    old, connection = files(node), node.resp()

    def gone():
        for number in range(16):
            connection.call("TIMER.SET", f"t{number}", "AT", "+1h", "DATA", f'"{"x" * 4000}"')
        return not old & files(node)
    eventually(gone, 60, "the end of the old journal files")


def test_a_quiet_shard_keeps_no_journal_file_and_survives_a_damaged_snapshot(make_node):
    node = make_node("--cores", "1", env=SHORT).start()
    node.resp().call("RAIN.CREATE quiet AMOUNT 1000 COUNT 10")
    won = node.resp().call("RAIN.GRAB quiet 7")
    outlive_journal(node)
    node.kill()
    copies = list((node.data / "snapshots").glob("*-copy.snap.zst"))
    assert copies
    for copy in copies:
        copy.with_name(copy.name.replace("-copy", "")).write_bytes(b"damaged")
    node.start()
    assert node.resp().call("RAIN.GRAB quiet 7") == ["repeat", *won[1:]]


@pytest.mark.long
def test_shards_that_have_moved_away_keep_no_journal_file(tmp_path, make_node):
    cluster = Cluster(tmp_path, make_node, replicas=2, shards=16, spare=["n4"], env=SHORT).start()
    node = cluster.nodes["n1"]
    node.resp().call("RAIN.CREATE everywhere AMOUNT 6400 COUNT 64 SLICES 16")
    more = cluster.add("n4")
    cluster.wait_linked()
    admin = f"http://127.0.0.1:{cluster.ports['n1']['admin']}"
    moved = downpour("topology", "apply", more, "--admin", admin)
    assert moved.returncode == 0, moved.stderr
    outlive_journal(node)
    node.kill()
    node.start()
    cluster.wait_settled()
    assert node.resp().call("RAIN.GRAB everywhere 7")[0] == "granted"
