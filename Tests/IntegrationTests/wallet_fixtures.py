"""The nodes that the tests of wallets share. A test file names this module in `pytest_plugins`."""

import pytest

import wallets
from room_fixtures import shared_nodes, show_logs, start_cluster


@pytest.fixture(scope="module")
def _bank():
    with shared_nodes() as (directory, make):
        cluster = start_cluster(directory, make, env={
            **wallets.SETTINGS, "DOWNPOUR_EXTRA_EVENTS": "gift.sent",
            "DOWNPOUR_ARCHIVE_ORDERS_AFTER": "500ms"})
        yield list(cluster.nodes.values())


@pytest.fixture
def bank(_bank, request):
    """The three nodes of a cluster that takes callbacks, archives soon and emits `gift.sent`."""
    show_logs(request, _bank)
    return _bank


@pytest.fixture
def node(bank):
    """One node of `bank`. Most wallets are on the other two."""
    return bank[0]


@pytest.fixture(scope="module")
def _forgetful():
    with shared_nodes() as (_, make):
        yield make("--wallet-retention", "1s", env=wallets.SETTINGS).start()


@pytest.fixture
def forgetful(_forgetful, request):
    """A single node that keeps request ids, ended holds and payments in memory for a second."""
    show_logs(request, [_forgetful])
    return _forgetful


@pytest.fixture
def ann(name):
    return f"user:{name}-ann"


@pytest.fixture
def bob(name):
    return f"user:{name}-bob"


@pytest.fixture
def shop(name):
    return f"merchant:{name}"
