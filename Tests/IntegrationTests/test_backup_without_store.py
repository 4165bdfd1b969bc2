"""Backups that leave the store to the database's own tools."""

import sqlite3
from contextlib import closing

import pytest

import backups
from backups import Load, back_up, fails, succeeds
from cluster import NAMES, Cluster
from operators import admin_url
from rooms import command
from servers import wait_for_lag
from test_backup_cluster import ENV, destroy, maria, start, targets  # noqa: F401


@pytest.mark.load
def test_a_node_is_restored_only_with_an_earlier_copy_of_its_store(directory, make_node):
    def copy_store(name):
        wait_for_lag([node])
        with closing(sqlite3.connect(directory / "live")) as store:
            store.execute("VACUUM INTO ?", [str(directory / name)])
        return f"sqlite:{directory / name}"

    live = f"sqlite:{directory}/live"
    node = make_node("--shards", 8, env=ENV | {"DOWNPOUR_STORE_URL": live}).start()
    backups.prepare(node)
    earlier = copy_store("earlier")
    with Load([node]) as load:
        before = load.progress(100)
        back_up(node, directory / "backup", "--without-store", "--uncompressed")
    assert b"user:w" not in (directory / "backup/store-1.rows").read_bytes()
    succeeds("backup", "verify", directory / "backup")
    command(node, "RAIN.GRAB rain 1000")

    restored = make_node("--shards", 8, name="restored", env=ENV | {"DOWNPOUR_STORE_URL": earlier})
    restored.directory.mkdir()
    restore = ("restore", directory / "backup", "--data", restored.data)
    fails(64, "name it with --store", *restore, env=node.env)
    fails(78, "may be in use", *restore, "--store", live)
    fails(78, "newer than the backup", *restore, "--store", copy_store("later"))
    assert not restored.data.exists()
    node.kill()
    succeeds(*restore, "--store", earlier)
    fails(78, "used it already", *restore[:-1], directory / "again", "--store", earlier)
    backups.check_restored(restored.start(), before)


@pytest.mark.long
@pytest.mark.load
def test_a_cluster_is_restored_with_a_dump_of_mariadb(maria, directory, make_node):  # noqa: F811
    cluster = Cluster(directory, make_node, replicas=2, shards=16, store=maria.url, env=ENV)
    nodes = start(cluster)
    backups.prepare(nodes[0])
    with Load(nodes) as load:
        dump = maria.dump()
        before = load.progress(300)
        back_up(nodes[0], directory / "backup", "--without-store")
    restore = ("restore", directory / "backup", "--store", maria.url)
    fails(78, "may be in use", *restore)
    destroy(cluster)
    maria.sql("DROP DATABASE dp; CREATE DATABASE dp")
    maria.restore(dump)
    fails(78, "drop the tables arbiter_*", *restore)
    for [table] in maria.sql("SHOW TABLES LIKE 'arbiter%'", "dp"):
        maria.sql(f"DROP TABLE {table}", "dp")
    succeeds(*restore, *targets(cluster, NAMES))
    start(cluster)
    succeeds("store", "feed", "--admin", admin_url(nodes[0]), "--store", maria.url)
    backups.check_restored(nodes[0], before, env={"DOWNPOUR_STORE_URL": maria.url})
