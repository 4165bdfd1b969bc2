"""Fixtures for the tests of rooms: nodes that the tests share, and viewers that are cleaned up.

Nodes are shared within one file. Kept for the whole run, they would cost more idle than to start.
"""

import contextlib
import itertools
import shutil
import tempfile
from pathlib import Path

import pytest

import rooms
from cluster import Cluster
from node import Node
from sdk import App
from viewer import Viewer

SHOP = "https://shop.example"
_numbers = itertools.count(1)


@contextlib.contextmanager
def shared_nodes():
    """A directory and a maker of nodes for a fixture that outlives a test. The nodes must, too."""
    directory, made = Path(tempfile.mkdtemp(prefix="dp-", dir="/var/tmp")), []

    def make(*options, name="node", **rest):
        made.append(Node(directory / name, *options, **rest))
        return made[-1]
    try:
        yield directory, make
        for node in made:
            assert node.alive(), f"a shared node did not survive the tests:\n{node.log_tail()}"
    finally:
        for node in made:
            node.kill()
        shutil.rmtree(directory, ignore_errors=True)


def start_cluster(directory, make_node, cores=2, env=None):
    """Three nodes with two copies of each shard and no rate limits, ready for viewers."""
    cluster = Cluster(directory, make_node, cores=cores, replicas=2,
                      env={**rooms.UNLIMITED, **(env or {})}).start()
    cluster.wait_settled()
    rooms.await_rooms(cluster)
    return cluster


def show_logs(request, nodes):
    """Has a failed test show the logs of these nodes."""
    request.node.nodes = [*getattr(request.node, "nodes", []), *nodes]


@pytest.fixture(scope="module")
def _trio():
    with shared_nodes() as (directory, make):
        yield list(start_cluster(directory, make).nodes.values())


@pytest.fixture
def trio(_trio, request):
    """The nodes of a shared cluster without rate limits."""
    show_logs(request, _trio)
    return _trio


@pytest.fixture(scope="module")
def _solo():
    with shared_nodes() as (_, make):
        yield make("--room-guests", env={**rooms.SIGNED, "DOWNPOUR_CORS_ORIGINS": SHOP}).start()


@pytest.fixture
def solo(_solo, request):
    """A shared single node with the default limits, which admits guests and the origin SHOP."""
    show_logs(request, [_solo])
    return _solo


@pytest.fixture
def room():
    """A room that no other test has. Tests also begin the names of users and pools with it."""
    return f"r{next(_numbers)}"


@pytest.fixture(params=[False, True], ids=["json", "protobuf"])
def protobuf(request):
    return request.param


@pytest.fixture
def open_viewer():
    """Opens WebSockets to a node or a port, and closes them after the test."""
    with contextlib.ExitStack() as stack:
        def open_one(node, **options):
            port = node if isinstance(node, int) else node.port("http")
            return stack.enter_context(contextlib.closing(Viewer(port, **options)))
        yield open_one


@pytest.fixture
def join(open_viewer):
    """Signs a user in and subscribes to the rooms. `subscribed` is the last subscribe reply."""
    def join_one(node, user, *names, claims=None, **options):
        viewer = open_viewer(node, **options)
        viewer.connected = viewer.call("connect", token=rooms.token(user, **(claims or {})))
        for name in names:
            viewer.subscribed = viewer.subscribe(name)
        return viewer
    return join_one


@pytest.fixture
def make_app():
    """Makes SDK clients, not yet connected, for a node or a URL, and closes them after the test."""
    with contextlib.ExitStack() as stack:
        def make(node, user=None, **options):
            url = node
            if not isinstance(node, str):
                url = f"ws://127.0.0.1:{node.port('http')}/connection/websocket"
            if user:
                options["token"] = rooms.token(user)
            return stack.enter_context(contextlib.closing(App(url, **options)))
        yield make
