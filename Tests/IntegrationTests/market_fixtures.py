"""Fixtures of the market's tests. DOWNPOUR_MARKET_TEST_MYSQL=1 runs them on MariaDB, not SQLite."""

import itertools
import os
import shutil
import tempfile
from pathlib import Path

import pytest

from cluster import free_ports
from market import TOKEN_KEY, Market
from node import Node
from servers import OCEANBASE, MariaDB

ON_MYSQL = os.environ.get("DOWNPOUR_MARKET_TEST_MYSQL") == "1"
_numbers = itertools.count(1)


@pytest.fixture(scope="session")
def market_mariadb():
    """Returns the URL of a new, empty database on one server."""
    path = Path(tempfile.mkdtemp(prefix="dp-", dir="/var/tmp"))
    path.chmod(0o755)
    server = MariaDB(path / "db", free_ports(60)[-1])
    server = server.start(has_store=False) if OCEANBASE else server.start()

    def create():
        return server.create(f"market{next(_numbers)}")

    create.server = server
    yield create
    server.kill()
    shutil.rmtree(path, ignore_errors=True)


class Marketplace:
    """A node and a database, and the copies of the market that use them."""

    def __init__(self, request):
        self.request = request
        self.directory = Path(tempfile.mkdtemp(prefix="dp-", dir="/var/tmp"))
        self.node = Node(
            self.directory / "node", "--cores", "1", env={"DOWNPOUR_TOKEN_KEY": TOKEN_KEY}
        ).start()
        self.settings = {}
        self.copies = []
        if ON_MYSQL:
            self.use_mysql()

    def use_mysql(self):
        create = self.request.getfixturevalue("market_mariadb")
        url = self.settings["database_url"] = create()
        self.request.addfinalizer(lambda: create.server.release(url))

    def start(self, **settings):
        """Starts another copy."""
        name = f"market-{len(self.copies) + 1}"
        self.copies.append(Market(self.directory, self.node, name, **{**self.settings, **settings}))
        return self.copies[-1].start()

    def close(self):
        for one in [*self.copies, self.node]:
            one.kill()
        shutil.rmtree(self.directory, ignore_errors=True)


@pytest.fixture
def marketplace(request):
    """For a test that needs settings, a clock or several copies of its own."""
    made = Marketplace(request)
    request.node.nodes = made.copies
    yield made
    made.close()


@pytest.fixture(scope="module")
def module_market(request):
    made = Marketplace(request)
    yield made.start()
    made.close()


@pytest.fixture
def market(module_market, request):
    """One copy for all tests of a file, which leave it usable."""
    request.node.nodes = [module_market]
    return module_market
