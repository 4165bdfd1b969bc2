"""A single node does not start with a store that can never work, but starts during an outage."""

import sqlite3
from contextlib import closing

import pytest

from cluster import free_ports
from node import Node
from servers import MariaDB, wait_for_lag


def assert_start_fails(node: Node, status: int, words: str) -> None:
    """Twice, because the first attempt leaves a data directory behind."""
    for _ in range(2):
        node.log_path.unlink(missing_ok=True)
        assert node.launch().wait(60) == status, node.log()
        assert words in node.log().partition("downpour node: ")[2], node.log()
        assert not node.ready_path.exists()


def grab(node: Node) -> str:
    with node.resp() as resp:
        resp.call("RAIN.CREATE r AMOUNT 100 COUNT 10")
        return resp.call("RAIN.GRAB r 1")[0]


def test_a_store_that_cannot_be_created_fails_the_start(make_node, directory):
    node = make_node(env={"DOWNPOUR_STORE_URL": f"sqlite:{directory}/absent/store.sqlite"})
    assert_start_fails(node, 78, "absent/store.sqlite")
    (directory / "absent").mkdir()
    assert grab(node.start()) == "granted"


def test_an_unusable_file_fails_a_restart_and_loses_nothing(start_node):
    node = start_node()
    assert grab(node) == "granted" and node.stop() == 0
    path = node.data / "store.sqlite"
    with closing(sqlite3.connect(path)) as store:
        store.execute("PRAGMA wal_checkpoint(TRUNCATE)")
    intact = path.read_bytes()
    for pragma, words in [("user_version = 999", "has schema 999"),
                          ("application_id = 1", "not a Downpour store")]:
        with closing(sqlite3.connect(path)) as store:
            store.execute(f"PRAGMA {pragma}")
        assert_start_fails(node, 78, words)
    path.write_text("no database" * 1000)
    assert_start_fails(node, 65, "the store is damaged")
    path.write_bytes(intact)
    path.chmod(0o400)
    assert_start_fails(node, 78, "cannot be written")
    path.chmod(0o600)
    assert grab(node.start()) == "repeat"


@pytest.mark.long
def test_a_server_that_denies_access_fails_only_the_first_start(request, make_node, directory):
    maria = MariaDB(directory / "maria", free_ports(1)[0])
    request.addfinalizer(maria.kill)
    env = {"DOWNPOUR_STORE_URL": maria.url}
    during_outage = make_node(name="other", env=env).start()
    assert grab(during_outage) == "granted"
    during_outage.kill()

    node = make_node(env=env)
    maria.start().sql("REVOKE CREATE ON dp.* FROM dp@'127.0.0.1'")
    assert_start_fails(node, 77, "grant the missing right")
    password = "ALTER USER dp@'127.0.0.1' IDENTIFIED BY '{}'"
    maria.sql("GRANT ALL ON dp.* TO dp@'127.0.0.1';" + password.format("other"))
    assert_start_fails(node, 77, "check the user and password")
    maria.sql(password.format("secret"))
    assert grab(node.start()) == "granted"
    wait_for_lag([node])
    assert node.stop() == 0
    maria.sql(password.format("other"))
    assert grab(node.start()) == "repeat"
