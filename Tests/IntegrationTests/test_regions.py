"""Three real nodes, each a region with a treasury of its own."""

import collections

from cluster import Cluster
from node import downpour, eventually
from resp import Failure, encode
from servers import wait_for_lag

# So many that each region is the home of some.
RAINS = [f"rain-{number}" for number in range(6)]
SHARE = 2000


def grab(connection, users):
    """What users of the south hear in each rain, counted."""
    heard = {}
    for rain in RAINS:
        connection.send(b"".join(encode("RAIN.GRAB", rain, user, "REGION", "south") for user in users))
        answers = [connection.read() for _ in users]
        heard[rain] = collections.Counter(
            one.code if isinstance(one, Failure) else one[0] for one in answers)
    return heard


def winners(connection, users):
    """How many of them have won in each rain, once none is told to try again."""
    def answered():
        heard = grab(connection, users).values()
        assert all(set(one) <= {"granted", "repeat", "soldout"} for one in heard), heard
        return {one["granted"] + one["repeat"] for one in heard}
    return eventually(answered, 30, "an answer for everybody")


def test_a_region_grants_its_share_alone_and_the_others_once_they_are_back(directory, make_node):
    cluster = Cluster(directory, make_node, arbiter="store", regions={"n2": "south", "n3": "west"})
    cluster.start().wait_settled()
    south = cluster.nodes["n2"].resp()
    for rain in RAINS:
        south.call(f"RAIN.CREATE {rain} AMOUNT 600000 COUNT {3 * SHARE} SLICES 24 "
                   "REGIONS here=1,south=1,west=1")
    for name in ("n1", "n3"):
        cluster.nodes[name].kill()
    assert winners(south, range(SHARE)) == {SHARE}
    assert all(heard == {"TRYAGAIN": 1} for heard in grab(south, [SHARE]).values())

    for name in ("n1", "n3"):
        cluster.nodes[name].start()
    cluster.wait_settled()
    assert winners(south, range(3 * SHARE + 10)) == {3 * SHARE}
    for rain in RAINS:
        south.call("RAIN.CLOSE", rain)
        eventually(lambda: south.mapping("RAIN.INFO", rain)["state"] == "closed", 20, "its end")
    wait_for_lag(cluster.nodes.values())
    data = [word for node in cluster.nodes.values() for word in ("--data", node.data)]
    result = downpour("audit", *data, "--store", cluster.env["DOWNPOUR_STORE_URL"])
    assert result.returncode == 0, result.stdout + result.stderr
