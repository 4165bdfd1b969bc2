"""The connections that a cluster needs of its database."""

from cluster import Cluster, free_ports
from node import downpour, eventually
from servers import MariaDB


def test_status_warns_of_a_database_with_too_few_connections(directory, make_node):
    maria = MariaDB(directory / "maria", free_ports(1)[0], options=["--max-connections=30"]).start()
    try:
        cluster = Cluster(directory, make_node, cores=1, replicas=2, store=maria.url).start()
        admin = f"127.0.0.1:{cluster.ports['n1']['admin']}"
        warning = "max_connections is 30; raise it to at least 38 for 3 nodes"
        eventually(lambda: (told := downpour("cluster", "status", "--admin", admin)).returncode == 0
                   and warning in told.stdout)
        metrics = cluster.nodes["n1"].request("GET", "/metrics", listener="admin").body
        eventually(lambda: maria.number_of(
            "SELECT count(*) FROM information_schema.processlist WHERE user = 'dp'") <= 3 * 3)
        assert b"downpour_store_connections_limit 30\n" in metrics
    finally:
        maria.kill()
