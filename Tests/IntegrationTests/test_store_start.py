"""A single node does not start with a store that can never work, but starts during an outage."""

import sqlite3
from contextlib import closing, suppress

import pytest

from cluster import free_ports
from node import Node, eventually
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


def test_an_unusable_file_fails_the_start_of_a_new_node(make_node, directory):
    path = directory / "store.sqlite"
    node = make_node(env={"DOWNPOUR_STORE_URL": f"sqlite:{path}"})
    with closing(sqlite3.connect(path)) as store:
        store.execute("PRAGMA application_id = 1")
    assert_start_fails(node, 78, f"{path} is not a Downpour store")
    path.write_text("no database" * 1000)
    assert_start_fails(node, 65, f"the store is damaged: {path}")
    assert "move it away" in node.log()
    path.chmod(0o400)
    assert_start_fails(node, 78, f"cannot be written: {path}")
    path.unlink()
    assert grab(node.start()) == "granted"


def test_a_node_with_data_starts_with_a_damaged_file_but_not_with_a_newer_schema(start_node):
    node = start_node()
    assert grab(node) == "granted" and node.stop() == 0
    path = node.data / "store.sqlite"
    with closing(sqlite3.connect(path)) as store:
        store.execute("PRAGMA user_version = 999")
    assert_start_fails(node, 78, "has schema 999")
    path.write_text("no database" * 1000)
    assert grab(node.start()) == "repeat"
    path.unlink()

    def is_refilled() -> bool:
        with suppress(sqlite3.Error), closing(sqlite3.connect(f"file:{path}?mode=ro",
                                                              uri=True)) as store:
            return store.execute("SELECT count(*) FROM claims").fetchone() == (1,)
        return False
    eventually(is_refilled, 60, "the new store")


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

    node.kill()
    maria.sql("DROP DATABASE dp; CREATE DATABASE dp; REVOKE CREATE ON dp.* FROM dp@'127.0.0.1';"
              + password.format("secret"))
    assert grab(node.start()) == "repeat"
