"""Backups work with both releases until an upgrade from 79132b5 is complete."""

import itertools
import json
import sqlite3
import subprocess
from contextlib import closing

import pytest

import backups
from backups import back_up, succeeds
from node import clean_environment, eventually
from operators import admin_url
from releases import released
from rooms import command
from servers import wait_for_lag
from test_backup_cluster import ENV, maria  # noqa: F401
from test_store_schema import load_sqlite

# The versions of the manifest and the store that this program writes.
NEWEST = (2, 20)


def versions(node, path):
    """Those of a new backup's manifest and store."""
    back_up(node, path)
    manifest = json.loads((path / "manifest.json").read_text())
    return manifest["version"], manifest["stores"][0]["schema"]


def test_the_store_shows_its_new_schema_only_with_the_new_protocol(directory, start_node):
    def shown():
        with closing(sqlite3.connect(path)) as store:
            return store.execute("PRAGMA user_version").fetchone()[0]

    path = load_sqlite(directory / "store", 14)
    node = start_node("--protocol", 16, env=ENV | {"DOWNPOUR_STORE_URL": f"sqlite:{path}"})
    command(node, "WALLET.TRANSFER external:bank user:1 5 t")
    wait_for_lag([node])
    assert (versions(node, directory / "before"), shown()) == ((1, 14), 14)
    succeeds("backup", "verify", directory / "before")
    assert node.stop() == 0
    node.options[-1] = 19
    node.start()
    eventually(lambda: shown() == 16)
    assert versions(node, directory / "between") == (2, 16)
    succeeds("backup", "verify", directory / "between")
    assert node.stop() == 0
    node.options[-1] = 20
    node.start()
    eventually(lambda: shown() == 17)
    assert versions(node, directory / "later") == (2, 17)
    succeeds("backup", "verify", directory / "later")
    assert node.stop() == 0
    node.options[-1] = 23
    node.start()
    eventually(lambda: shown() == 18)
    assert versions(node, directory / "last") == (2, 18)
    assert node.stop() == 0
    node.options[-1] = 24
    node.start()
    eventually(lambda: shown() == 19)
    assert versions(node, directory / "released") == (2, 19)
    assert node.stop() == 0
    del node.options[-2:]
    node.start()
    eventually(lambda: shown() == 20)
    assert versions(node, directory / "after") == (2, 20)


@pytest.mark.long
@pytest.mark.parametrize("engine", ["sqlite", "mariadb"])
@pytest.mark.parametrize("release, protocol, formats",
                         [("0.1.0-wallets", 16, (1, 14)), ("0.2.0", 19, (2, 16)),
                          ("0.3.0", 20, (2, 17)), ("0.6.0", 23, (2, 18)),
                          ("0.7.0", 24, (2, 19))])
def test_each_release_reads_the_others_backup_around_a_rollback(
        request, directory, make_node, engine, release, protocol, formats):
    def previous(*words):
        subprocess.run([old, *words], check=True, timeout=120, env=clean_environment())

    old = released(release)
    server = request.getfixturevalue("maria") if engine == "mariadb" else None
    env = ENV | ({"DOWNPOUR_STORE_URL": server.url} if server else {})
    node = make_node("--protocol", protocol, env=env)
    node.binary = old
    backups.prepare(node.start())
    for user, binary in enumerate((None, old)):
        wait_for_lag([node])
        assert node.stop() == 0
        node.binary = binary
        command(node.start(), "RAIN.GRAB", "rain", user)
        wait_for_lag([node])
        if binary == old:
            previous("backup", directory / "before-undo", "--admin", admin_url(node))
            succeeds("backup", "verify", directory / "before-undo")
            if formats != NEWEST:
                succeeds("store", "migrate", "--undo", *([] if server else ["--data", node.data]),
                         env=env)
        assert versions(node, directory / f"new-{user}") == formats
        previous("backup", "verify", directory / f"new-{user}")
        previous("backup", directory / f"old-{user}", "--admin", admin_url(node))
    node.kill()

    if server:
        server.sql("DROP DATABASE dp; CREATE DATABASE dp")
    restored = make_node(name="restored", env=env)
    restored.directory.mkdir()
    succeeds("restore", directory / "old-1", "--data", restored.data, env=env)
    backups.check_restored(restored.start(), [], env=env)
    # The node gives the store its new number a moment after it has started.
    paths = (directory / f"after-{attempt}" for attempt in itertools.count())
    eventually(lambda: versions(restored, next(paths)) == NEWEST, 60)
