"""A shard's copies stay in its region, also when that has too few nodes for them."""

from cluster import Cluster
from failover import status
from node import downpour, eventually


def test_a_region_with_one_node_left_has_one_copy_until_it_gets_another(directory, make_node):
    cluster = Cluster(directory, make_node, cores=1, replicas=2, shards=8, spare=["n4", "n5"],
                      regions={"n3": "west"})
    cluster.names.append("n4")
    cluster.file = cluster.file_of(cluster.names)
    cluster.nodes = {name: cluster.make(name, cores=1) for name in cluster.names}
    cluster.start().wait_settled()
    node = cluster.nodes["n1"]

    def admin(*words):
        return downpour(*words, "--admin", node.ready["admin"], timeout=180)

    def copies():
        return [one["copies"] for one in cluster.seen_by("n1")["nodes"] if one["copies"]]

    cluster.nodes["n4"].kill()
    cluster.names.remove("n4")
    eventually(lambda: admin("recover", "--gone", "n4", "--yes") and all(
        "the region west has too few nodes" in status(cluster.nodes[name]).stdout
        for name in cluster.names), 120, "the verdict")
    assert status(node).returncode == 1 and copies() == [4, 4, 4]
    assert "all 8 shards are where" in admin("topology", "status").stdout

    assert admin("topology", "apply", cluster.add("n5")).returncode == 0
    eventually(lambda: status(node).returncode == 0 and copies() == [4] * 4, 60, "all copies")
