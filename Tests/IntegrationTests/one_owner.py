"""A cluster in which one node leads every shard, so a test knows the owner of whatever it names."""

from cluster import Cluster
from node import Node, eventually

OWNER, BACKUP, OTHER = "n1", "n2", "n3"
# Few shards move quickly.
SHARDS = 16


def place(cluster: Cluster, members: list[list[str]]) -> None:
    """Gives each shard these nodes, the primary first, and waits until every node knows."""
    headers = {"Authorization": "Bearer " + cluster.env.get("DOWNPOUR_ADMIN_TOKEN", "none")}

    def read(node: Node, path: str) -> dict:
        reply = node.request("GET", path, headers, listener="admin")
        assert reply.status == 200, reply.body
        return reply.json()

    def decide() -> bool:
        node = cluster.nodes[OWNER]
        body = {"version": read(node, "/v1/topology")["version"], "members": members,
                "shardsAtOnce": len(members)}
        return node.request("POST", "/v1/topology", headers, body, "admin").status == 200

    def is_known() -> bool:
        return all([shard["nodes"] for shard in read(node, "/v1/shards")["shards"]] == members
                   for node in cluster.nodes.values())

    eventually(decide, what="the decision to move shards")
    eventually(is_known, what="the new placement")


def gather_shards(cluster: Cluster, owner: str = OWNER) -> Cluster:
    """Afterwards `owner` leads every shard, and BACKUP holds the other copy."""
    place(cluster, [[owner, BACKUP]] * SHARDS)
    return cluster
