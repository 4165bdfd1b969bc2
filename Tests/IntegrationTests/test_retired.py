"""Closed rains of one slice leave memory altogether, and every node replies as it did before."""

import re
import signal

import pytest

from cluster import NAMES, Cluster, free_ports
from node import downpour, eventually
from resp import Failure, encode
from servers import MariaDB

ARCHIVE = {"DOWNPOUR_ARCHIVE_AFTER": "200ms"}
USERS = [7, "oXk3a5Lq9ZtYbW0cVdE1fGhIjK_m", 9]


@pytest.fixture
def maria(directory):
    server = MariaDB(directory / "maria", free_ports(1)[0]).start()
    yield server
    server.kill()


def pipe(node, commands):
    """The replies, in order. A command is sent again while the cluster is not ready for it."""
    replies, todo = {}, list(enumerate(commands))

    def done():
        with node.resp(timeout=30) as connection:
            for start in range(0, len(todo), 200):
                some = todo[start:start + 200]
                connection.send(b"".join(encode(*words) for _, words in some))
                replies.update((number, connection.read()) for number, _ in some)
        todo[:] = [(number, words) for number, words in todo
                   if getattr(replies[number], "code", "") in ("TRYAGAIN", "UNKNOWN")]
        assert not todo, replies[todo[0][0]]
        return True
    eventually(done, 60, "the replies")
    return [replies[number] for number in range(len(commands))]


def metric(nodes, name):
    pages = [node.request("GET", "/metrics", listener="admin").body.decode() for node in nodes]
    return sum(float(value) for page in pages
               for value in re.findall(rf"^{name}\S* (\S+)$", page, re.M))


def create(rain, amount=500):
    return ("RAIN.CREATE", rain, "AMOUNT", amount, "COUNT", 5, "KIND", "luck", "CLOSES", "+1h")


def fill(node, rains):
    """Creates rains, and lets two users win in each."""
    assert set(pipe(node, [create(rain) for rain in rains])) == {"OK"}
    wins = pipe(node, [("RAIN.GRAB", rain, user) for user in USERS[:2] for rain in rains])
    assert {win[0] for win in wins} <= {"granted", "repeat"}


def heard(node, rains):
    """The replies of closed rains to users and operators, but for INFO's `archived`."""
    commands = []
    for rain in rains:
        commands += [("RAIN.INFO", rain), create(rain), create(rain, 501), ("RAIN.CLOSE", rain)]
        commands += [(name, rain, user) for name in ("RAIN.GRAB", "RAIN.CLAIMS") for user in USERS]
    replies = pipe(node, commands)
    for reply in replies:
        if isinstance(reply, list) and "archived" in reply:
            reply[reply.index("archived") + 1] = None
    return replies


def listed(node, count, *more):
    names, cursor = [], "0"
    while True:
        cursor, page = pipe(node, [("RAIN.LIST", "CURSOR", cursor, "COUNT", count, *more)])[0]
        names += page
        if cursor == "0":
            return names
        assert len(page) == count


def test_one_node_forgets_closed_rains_and_keeps_their_names(make_node):
    node = make_node("--cores", "1", env=ARCHIVE).start()
    # More than a core keeps unpacked.
    rains = sorted(["0"] + [f"chat-{number}" for number in range(1_299)])
    closed, live = rains[::4], [rain for number, rain in enumerate(rains) if number % 4]
    fill(node, rains)
    assert set(pipe(node, [("RAIN.CLOSE", rain) for rain in closed])) == {"OK"}
    before = heard(node, closed[-8:])
    assert [before[1].code, before[2].code, before[4][0], before[5][0], before[6][0]] == [
        "EXISTS", "EXISTS", "repeat", "repeat", "closed"]
    eventually(lambda: metric([node], "downpour_retired_rains_total") == len(closed), 60)

    def same():
        assert heard(node, closed[-8:]) == before
        assert listed(node, 500) == rains
        assert listed(node, 100, "STATE", "closed") == closed
        assert listed(node, 1_000, "STATE", "open") == live
        assert {reply[0] for reply in pipe(node, [("RAIN.GRAB", one, 7) for one in rains])} == {
            "repeat"}
    same()
    assert node.resp().call("RAIN.LIST COUNT 1") == ["0+", ["0"]]
    assert node.as_user(7, "POST", f"/v1/rains/{closed[1]}/grab").json()["replayed"] is True
    # Other ids do not reach the store, but for a rare false hit.
    asked = metric([node], "downpour_archive_questions_total")
    unknown = pipe(node, [("RAIN.GRAB", f"other-{number}", 7) for number in range(500)])
    assert {reply.code for reply in unknown} == {"NORAIN"}
    assert metric([node], "downpour_archive_questions_total") - asked <= 2
    # From the journal, then from snapshots.
    node.kill()
    node.start()
    same()
    assert node.stop() == 0
    audit = downpour("audit", "--data", node.data, "--store", f"sqlite:{node.data}/store.sqlite")
    assert audit.returncode == 0, audit.stdout + audit.stderr
    node.start()
    same()
    assert {reply[0] for reply in pipe(node, [("RAIN.GRAB", one, 9) for one in live])} == {
        "granted"}


@pytest.mark.long
def test_three_nodes_agree_through_a_kill_and_a_restart(directory, make_node, maria):
    cluster = Cluster(directory, make_node, replicas=2, store=maria.url, env=ARCHIVE)
    cluster.start()
    cluster.wait_settled()
    nodes = cluster.nodes
    rains = [f"chat-{number:03}" for number in range(120)]
    closed, live = rains[:40], rains[40:]
    fill(nodes["n1"], rains)
    assert set(pipe(nodes["n2"], [("RAIN.CLOSE", rain) for rain in closed])) == {"OK"}
    before = heard(nodes["n3"], closed[:8])
    # Each rain leaves its primary and its backup.
    eventually(lambda: metric(nodes.values(), "downpour_retired_rains_total") == 80, 60)

    def same(names):
        for node in (nodes[name] for name in names):
            assert heard(node, closed[:8]) == before
            assert listed(node, 50) == rains
            assert listed(node, 50, "STATE", "open") == live
            for info in pipe(node, [("RAIN.INFO", rain) for rain in live]):
                assert info[info.index("granted") + 1] == 2
    same(NAMES)
    # Any node names the shard of a rain that it does not hold.
    where = [("SHARDS", rain, 7) for rain in (closed[0], *live[:8], "none")]
    rows = [pipe(node, where) for node in nodes.values()]
    assert rows[0] == rows[1] == rows[2] and rows[0][-1].code == "NORAIN"
    assert not any(isinstance(row, Failure) for row in rows[0][:-1])
    # A small rain that a crowd finds sold out is announced, and other cores reject the rest.
    pipe(nodes["n1"], [create("hot")])

    def rejected():
        for node in nodes.values():
            pipe(node, [("RAIN.GRAB", "hot", user) for user in range(100)])
        return metric(nodes.values(), "downpour_door_refusals_total") > 0
    eventually(rejected, 30, "a local rejection")
    rains.append("hot")
    pipe(nodes["n1"], [("RAIN.CLOSE", "hot")])
    nodes["n2"].signal(signal.SIGKILL)
    nodes["n2"].wait()
    same(["n1", "n3"])
    nodes["n2"].start()
    cluster.wait_settled()
    same(["n2"])
    for node in nodes.values():
        assert node.stop(60) == 0
    data = [word for node in nodes.values() for word in ("--data", node.data)]
    audit = downpour("audit", *data, "--store", maria.url, timeout=120)
    assert audit.returncode == 0, audit.stdout + audit.stderr


@pytest.mark.long
def test_a_grab_that_needs_a_frozen_store_holds_up_no_live_grab(start_node, maria):
    node = start_node(env={**ARCHIVE, "DOWNPOUR_STORE_URL": maria.url})
    fill(node, ["old", "live"])
    pipe(node, [("RAIN.CLOSE", "old")])
    tap = ("RAIN.GRAB", "old", USERS[0])
    eventually(lambda: pipe(node, [tap]) and metric([node], "downpour_archive_questions_total"), 60)
    maria.pause()
    with node.resp() as connection:
        for _ in range(20):
            connection.send(encode(*tap) + encode("RAIN.GRAB", "live", USERS[0]))
            assert "wait 10000 ms" in str(connection.read())
            assert connection.read()[0] == "repeat"
    assert metric([node], 'downpour_archive_questions_total{outcome="refused"}') > 0
    maria.resume()
    assert pipe(node, [tap])[0][0] == "repeat"
