"""What the commands tell an operator who changes a deployed cluster."""

import json

from front import Cluster, own_network
from node import eventually


def test_a_restart_ends_the_advice_to_restart(directory, make_node):
    """n2 runs fewer loops than the file says, and advertises another address, as a pod does."""
    network = own_network()
    cluster = Cluster(directory, make_node, network, replicas=2)
    cluster.file.write_text(cluster.file.read_text().replace(f"{network}.12", f"{network}.15"))
    cluster.nodes["n2"].env["DOWNPOUR_ADVERTISE"] = cluster.host["n2"]
    cluster.start()

    def advice():
        plan = json.loads(cluster.run("topology", "plan", cluster.file, "--json").stdout)
        return [line for line in plan["followUps"] if "n2" in line]

    eventually(lambda: advice() == [])
    cluster.file.write_text("cores: 2\n" + cluster.file.read_text())
    assert advice() == ["restart n2 with this file (cores: 1 → 2)"]
    assert cluster.nodes["n2"].stop() == 0
    cluster.nodes["n2"].start()
    eventually(lambda: [line.partition(",")[0] for line in advice()] == ["n2 runs with cores: 1"])


def test_a_new_node_outdates_groups_and_the_balancers_lists(directory, make_node):
    cluster = Cluster(directory, make_node, replicas=2).start()
    eventually(lambda: cluster.get("n1", "/v1/topology", 7603).json()["state"] == "settled")
    with cluster.resp("n1") as connection:
        connection.call("GROUP.SET day WINS 9")
        connection.call("RAIN.CREATE rain AMOUNT 1000000 COUNT 100000 GROUP day")
        connection.call("RAIN.WARM rain")

    def outdated():
        plan = cluster.run("topology", "plan", cluster.file, "--json")
        return json.loads(plan.stdout)["outdatedGroups"]

    assert outdated() == []
    assert "topology export" not in cluster.run("topology", "apply", cluster.file).stderr
    cluster.join("n4")
    assert outdated() == ["day"]
    said = cluster.run("topology", "apply", cluster.file).stderr
    assert "downpour topology export" in said and "out of date: day" in said
    cluster.run("topology", "export", "haproxy", "--to", directory)
    assert (directory / "haproxy-nodes.map").read_text().count("/ n4") == 16
