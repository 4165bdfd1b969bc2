"""The backups of earlier releases restore, and the previous one reads ours on the way back."""

import json
import subprocess

import pytest

import backups
from backups import back_up, succeeds
from frozen import BACKUPS, SHARDS, Site
from node import clean_environment
from operators import admin_url
from releases import FORMER, previous_binary
from rooms import command
from servers import wait_for_lag
from test_backup_cluster import ENV, maria  # noqa: F401
from test_store_schema import load_sqlite

# The versions of the manifest and the store that this program writes.
NEWEST = (2, 22)


def versions(node, path):
    """Those of a new backup's manifest and store."""
    back_up(node, path)
    manifest = json.loads((path / "manifest.json").read_text())
    return manifest["version"], manifest["stores"][0]["schema"]


def run_previous(*words):
    subprocess.run([previous_binary(), *words], check=True, timeout=120, env=clean_environment())


@pytest.fixture(params=["sqlite", "mariadb"])
def server(request):
    return request.getfixturevalue("maria") if request.param == "mariadb" else None


def settings(server):
    return ENV | ({"DOWNPOUR_STORE_URL": server.url} if server else {})


def check_restore(make_node, server, backup, extra=()):
    env = settings(server) | dict(extra)
    if server:
        server.sql("DROP DATABASE dp; CREATE DATABASE dp")
    restored = make_node(name="restored", env=env)
    restored.directory.mkdir()
    succeeds("backup", "verify", backup)
    succeeds("restore", backup, "--data", restored.data, env=env)
    assert command(restored.start(), "RAIN.GRAB", "rain", backups.LARGE_USER)[0] == "repeat"
    backups.check_restored(restored, [], env=env)
    assert versions(restored, backup.with_name("after")) == NEWEST


def test_an_old_store_is_backed_up_with_the_newest_schema(directory, start_node):
    path = load_sqlite(directory / "store", 14)
    node = start_node(env=ENV | {"DOWNPOUR_STORE_URL": f"sqlite:{path}"})
    command(node, "WALLET.TRANSFER external:bank user:1 5 t")
    wait_for_lag([node])
    assert versions(node, directory / "backup") == NEWEST
    succeeds("backup", "verify", directory / "backup")


@pytest.mark.parametrize("fixture", BACKUPS, ids=lambda fixture: fixture.name)
def test_a_frozen_backup_restores(directory, make_node, fixture):
    site = Site(fixture, directory, make_node)
    site.unpack()
    extra = site.clock.env | {"DOWNPOUR_SHARDS": str(SHARDS)}
    check_restore(make_node, None, directory / "backup", extra)


@pytest.mark.long
def test_the_backup_of_the_previous_release_restores(directory, make_node, server):
    node = make_node(env=settings(server))
    node.binary = previous_binary()
    backups.prepare(node.start())
    wait_for_lag([node])
    run_previous("backup", directory / "old", "--admin", admin_url(node))
    node.kill()
    check_restore(make_node, server, directory / "old")


@pytest.mark.long
def test_each_release_reads_the_others_backup_around_a_rollback(directory, make_node, server):
    node = make_node("--protocol", FORMER, env=settings(server))
    old = node.binary = previous_binary()
    backups.prepare(node.start())
    for user, binary in enumerate((None, old)):
        wait_for_lag([node])
        assert node.stop() == 0
        node.binary = binary
        command(node.start(), "RAIN.GRAB", "rain", user)
        wait_for_lag([node])
        # The store keeps the previous number until the upgrade is finished.
        assert versions(node, directory / f"new-{user}") == (2, 21)
        run_previous("backup", "verify", directory / f"new-{user}")
        run_previous("backup", directory / f"old-{user}", "--admin", admin_url(node))
        succeeds("backup", "verify", directory / f"old-{user}")
    node.kill()
    check_restore(make_node, server, directory / "old-1")
