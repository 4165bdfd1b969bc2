"""The connections that a cluster needs of its database."""

import pytest

from cluster import Cluster, free_ports
from failover import status
from node import downpour, eventually
from servers import MariaDB


def test_status_warns_of_a_database_with_too_few_connections(directory, make_node):
    maria = MariaDB(directory / "maria", free_ports(1)[0], options=["--max-connections=30"]).start()
    try:
        cluster = Cluster(directory, make_node, cores=1, replicas=2, store=maria.url,
                          spare=["n4"]).start()
        admin = f"127.0.0.1:{cluster.ports['n1']['admin']}"
        warning = "max_connections is 30; raise it to at least 38 for 3 nodes"
        eventually(lambda: (told := downpour("cluster", "status", "--admin", admin)).returncode == 0
                   and warning in told.stdout)
        plan = downpour("topology", "plan", cluster.file_of(cluster.ports), "--admin", admin).stdout
        assert all(part in plan.splitlines()[0] for part in ("is 30;", "least 44", "4 nodes"))
        metrics = cluster.nodes["n1"].request("GET", "/metrics", listener="admin").body
        eventually(lambda: maria.number_of(
            "SELECT count(*) FROM information_schema.processlist WHERE user = 'dp'") <= 3 * 3)
        assert b"downpour_store_connections_limit 30\n" in metrics
    finally:
        maria.kill()


@pytest.mark.long
def test_a_node_that_gets_no_connection_is_not_healthy(directory, make_node, request):
    maria = MariaDB(directory / "maria", free_ports(1)[0]).start()
    request.addfinalizer(maria.kill)
    maria.sql("CREATE USER late@'127.0.0.1' IDENTIFIED BY 'secret';"
              "GRANT ALL ON dp.* TO late@'127.0.0.1'")
    # Without an arbiter, only the rows need the database.
    cluster = Cluster(directory, make_node, cores=1, env={"DOWNPOUR_STORE_URL": maria.url})
    cluster.nodes["n3"].env["DOWNPOUR_STORE_URL"] = maria.url.replace("//dp:", "//late:")
    node = cluster.start().nodes["n1"]
    maria.sql("ALTER USER late@'127.0.0.1' WITH MAX_CONNECTIONS_PER_HOUR 1")

    def is_named():
        maria.sql("KILL USER late")
        told = status(node)
        assert "n3 writes no rows" in told.stdout, told.stdout
        return told.returncode == 1 and "other nodes reach the store" in told.stdout
    eventually(is_named)
    maria.sql("ALTER USER late@'127.0.0.1' WITH MAX_CONNECTIONS_PER_HOUR 0")
    eventually(lambda: status(node).returncode == 0)
