"""A rolling upgrade from a version without durable rooms: they wait for the last node."""

import json

import pytest

import rooms
from cluster import NAMES, Cluster, Crowd
from node import downpour, eventually
from releases import released
from resp import Failure
from rooms import command, error_code

OPENID = "o6_bmjrPTlm6_2sgVt7hMZOPfL2M"


@pytest.mark.long
@pytest.mark.parametrize("former", [
    "14", *(pytest.param(one, marks=pytest.mark.long) for one in ("11", "release"))])
@pytest.mark.load
def test_rooms_begin_once_all_nodes_are_upgraded(directory, make_node, make_app, former):
    cluster = Cluster(directory, make_node, replicas=2, env=rooms.SIGNED)
    for node in cluster.nodes.values():
        if former == "release":
            node.binary = released("0.1.0")
        else:
            node.env["DOWNPOUR_PROTOCOL"] = former
    cluster.start().wait_settled()
    first = cluster.nodes["n1"]
    command(first, "RAIN.CREATE rain AMOUNT 100000000 COUNT 1000000 SLICES 12")
    before = command(first, "RAIN.GRAB rain 42")
    crowd = Crowd(cluster, 1)

    def upgrade(name):
        node = cluster.nodes[name]
        assert node.stop() == 0
        node.binary = None
        node.env.pop("DOWNPOUR_PROTOCOL", None)
        node.start()
        cluster.wait_linked()
        cluster.wait_settled()
    crowd.start()
    try:
        upgrade("n1")
        upgrade("n2")
        protocol = 11 if former == "release" else int(former)
        assert {cluster.status(name)["protocol"] for name in NAMES} == {protocol}
        with first.resp() as connection:
            for line in ("ROOM.PUBLISH hall - {}", "ROOM.INFO hall", "USER.INFO 42",
                         "ROOM.OPEN hall HOST 42", "ROOM.LIST", "USER.SEND 42 r {}",
                         "USER.FOLLOW 42 7"):
                with pytest.raises(Failure, match=f"^TRYAGAIN .*protocol {rooms.PROTOCOL}"):
                    connection.call(line)
            if protocol == 11:
                assert error_code(connection, f"RAIN.GRAB rain {OPENID}") == "TRYAGAIN"
        app = make_app(first, OPENID).connect()
        subscription = app.start_subscription("hall")
        error = subscription.events.wait("error").error
        assert (error.code, error.temporary) == (100, True)
        upgrade("n3")
        rooms.await_rooms(cluster)
    finally:
        crowd.ends = True
        crowd.join(30)
    assert crowd.problem is None, repr(crowd.problem)

    # The SDK has kept trying on the connection that it made before the last upgrade.
    subscription.events.wait("subscribed")
    numeric = make_app(cluster.nodes["n3"], "42", protobuf=True).connect()
    numeric.run(numeric.subscribe("hall").publish(numeric.encode({"text": "hello"})))
    assert app.await_data(subscription, type="chat")["user"] == "42"
    rooms.await_connections(cluster.nodes["n2"], OPENID, 1)
    assert app.rpc("rain.grab", id="rain")["outcome"] == "granted"
    again = numeric.rpc("rain.grab", id="rain")
    assert [again["amount"], again["packet"], again["replayed"]] == [*before[1:3], True]
    won = {user: prize for user, prize in crowd.told.items() if prize}
    assert len({packet for _, packet in won.values()}) == len(won) > 0

    for node in cluster.nodes.values():
        node.signal(15)
    eventually(lambda: not any(node.alive() for node in cluster.nodes.values()), 60, "the stop")
    journals = [word for node in cluster.nodes.values() for word in ("--data", node.data)]
    audit = downpour("audit", *journals, "--store", cluster.env["DOWNPOUR_STORE_URL"], "--json")
    assert audit.returncode == 0, audit.stdout + audit.stderr
    assert json.loads(audit.stdout)["claims"] >= len(won) + 2
