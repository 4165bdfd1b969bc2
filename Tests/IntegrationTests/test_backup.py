"""`downpour backup` and `restore` for a single node, and what they reject."""

import hashlib
import json
import os
import shutil
import signal
import sqlite3
import subprocess
from contextlib import closing

import pytest

import backups
from backups import Load, assert_private, back_up, fails, succeeds
from cluster import free_ports
from node import BINARY, downpour, eventually
from operators import admin_url, operate
from room_fixtures import shared_nodes
from rooms import command
from servers import Redis, wait_for_lag

SMALL_SEGMENTS = ("--segment-bytes", 131072)


def step(node, method, path, body=None, token=None):
    headers = {"Authorization": f"Bearer {token}"} if token else {}
    return node.request(method, "/v1/backup" + path, headers, body, listener="admin")


@pytest.fixture(scope="module")
def source():
    """A node that keeps running, and two backups of it."""
    with shared_nodes() as (directory, make):
        node = make(*SMALL_SEGMENTS).start()
        backups.prepare(node)
        back_up(node, directory / "first", "--uncompressed")
        command(node, "RAIN.GRAB", "rain", 1)
        back_up(node, directory / "second")
        yield node, directory / "first", directory / "second"


@pytest.mark.load
def test_a_node_under_load_is_restored_with_its_archive(directory, make_node):
    options = (*SMALL_SEGMENTS, "--archive-after", "100ms")
    node = make_node("--cores", 4, *options).start()
    backups.prepare(node)
    command(node, "RAIN.CREATE", "old", "AMOUNT", 1000, "COUNT", 10)
    won = command(node, "RAIN.GRAB", "old", 7)
    command(node, "RAIN.CLOSE", "old")
    eventually(lambda: rows(node.data, "SELECT 1 FROM retired_rains"), 30, "the retired rain")
    # The backup is to have snapshots, closed lanes and running ones.
    assert node.stop() == 0
    node.start()
    with Load([node] * 3) as load:
        before = load.progress(1500)
        back_up(node, directory / "backup")
        after = load.progress(200)
    assert command(node, "RAIN.GRAB", "rain", 1000)[0] == "granted"
    node.kill()
    assert_private(directory / "backup")
    report = json.loads(succeeds("backup", "verify", directory / "backup", "--json").stdout)
    assert report["clean"] and report["audits"][0]["claims"] > 0

    restored = make_node("--cores", 3, *options, name="restored")
    restored.directory.mkdir()
    succeeds("restore", directory / "backup", "--data", restored.data)
    assert_private(restored.data)
    restored.start()
    backups.check_order_ids(restored, after)
    backups.check_restored(restored, before)
    assert command(restored, "RAIN.GRAB", "old", 7)[:3] == ["repeat", *won[1:3]]
    assert command(restored, "RAIN.GRAB", "rain", 1000)[0] == "granted"
    assert rows(restored.data, "SELECT 1 FROM postings WHERE memo = ?", backups.AWKWARD)
    assert "cut off" not in restored.log()


@pytest.mark.parametrize("verb, outcomes", [
    ("resume", ["reserved", "granted", "granted"]), ("close", ["closed"] * 3)])
def test_a_restore_pauses_open_pools_once(directory, make_node, verb, outcomes):
    node = make_node().start()
    for line in ("STOCK.CREATE sku UNITS 1 PRICE 5", "RAIN.CREATE small AMOUNT 100 COUNT 2",
                 "RAIN.CREATE large AMOUNT 9000 COUNT 900 SLICES 8"):
        command(node, line)
    back_up(node, directory / "backup")
    order = command(node, "STOCK.RESERVE sku ann 1 r")[1]
    assert command(node, "ORDER.PAY", order, "p") == ["paid"]
    node.kill()
    shutil.rmtree(node.data)
    advice = succeeds("restore", directory / "backup", "--data", node.data).stderr
    requests = ["STOCK.RESERVE sku bo 1 r", "RAIN.GRAB small bo", "RAIN.GRAB large bo"]
    node.start()
    assert [command(node, line)[0] for line in requests] == ["paused"] * 3

    (script,) = [line[line.index("for k in"):] for line in advice.splitlines()
                 if f"$k {verb} " in line]
    (directory / "bin").mkdir()
    (directory / "bin/downpour").symlink_to(BINARY)
    subprocess.run(["sh", "-ec", script], check=True, timeout=120, env={
        **os.environ, "PATH": f"{directory}/bin:{os.environ['PATH']}",
        "NODE": admin_url(node)})
    assert node.stop() == 0
    node.start()
    assert [command(node, line)[0] for line in requests] == outcomes
    operate(node, "audit")


def rows(data, sql, *values):
    with closing(sqlite3.connect(f"file:{data}/store.sqlite?mode=ro", uri=True)) as store:
        return store.execute(sql, values).fetchall()


def segment(backup):
    return sorted(backup.glob("node-*/journal/*.log"))[0]


def flip(path):
    content = bytearray(path.read_bytes())
    content[len(content) // 2] ^= 1
    path.write_bytes(content)


def rewrite_manifest(backup, change):
    manifest = json.loads((backup / "manifest.json").read_text())
    change(manifest)
    text = json.dumps(manifest).encode()
    (backup / "manifest.json").write_bytes(text)
    (backup / "manifest.sha256").write_text(f"{hashlib.sha256(text).hexdigest()}  manifest.json\n")


def take_journal(backup, other):
    for path in other.glob("node-*/journal/*"):
        shutil.copy(path, backup / path.relative_to(other))


DAMAGE = {
    "no manifest": (lambda one, _: (one / "manifest.json").unlink(), "did not finish"),
    "changed manifest": (lambda one, _: flip(one / "manifest.json"), "manifest.json is damaged"),
    "missing file": (lambda one, _: segment(one).unlink(), "is missing"),
    "changed bit": (lambda one, _: flip(segment(one)), "does not match its checksum"),
    "truncated rows": (lambda one, _: (one / "store-1.rows").write_text("downpour"), "has 8 bytes"),
    "mixed": (take_journal, "from another backup"),
    "extra file": (lambda one, _: segment(one).with_name("x.log").touch(), "does not belong"),
    "path outside": (lambda one, _: rewrite_manifest(
        one, lambda manifest: manifest["files"][-1].update(path="../x")), "inconsistent"),
}


@pytest.mark.parametrize("kind", DAMAGE)
def test_a_damaged_backup_is_rejected_before_anything_is_written(source, directory, kind):
    _, first, second = source
    damage, message = DAMAGE[kind]
    copy = shutil.copytree(first, directory / "copy")
    damage(copy, second)
    fails(65, message, "backup", "verify", copy)
    fails(65, message, "restore", copy, "--data", directory / "data")
    assert not (directory / "data").exists()


def replace_rows(backup, change):
    """Changes the store's rows, and has the manifest agree with that."""
    content = change((backup / "store-1.rows").read_bytes())
    (backup / "store-1.rows").write_bytes(content)
    rewrite_manifest(backup, lambda manifest: manifest["files"][0].update(
        bytes=len(content), sha256=hashlib.sha256(content).hexdigest()))


def test_a_node_does_not_start_inside_a_backup(source):
    [data] = source[1].glob("node-*")
    fails(78, "is part of the backup", "node", "--data", data, "--check-config")


def test_verify_audits_the_rows_against_the_journal(source, directory):
    node = source[0]
    wait_for_lag([node])
    back_up(node, directory / "copy", "--uncompressed")
    replace_rows(directory / "copy", lambda content: content.replace(
        f"\train\t{backups.LARGE_USER}\t".encode(), b"\train\t5\t"))
    result = downpour("backup", "verify", directory / "copy")
    assert result.returncode == 1 and str(backups.LARGE_USER) in result.stdout, result


def test_a_restore_that_fails_leaves_nothing(source, directory):
    copy = shutil.copytree(source[1], directory / "copy")
    replace_rows(copy, lambda content: content[:content.rindex(b"Z\t")])
    fails(65, "incomplete", "restore", copy, "--data", directory / "data")
    assert not (directory / "data").exists()
    rewrite_manifest(copy, lambda manifest: manifest.update(version=3))
    fails(78, "newer release", "restore", copy, "--data", directory / "data")


def test_compressed_rows_are_checked_to_their_end(source, directory):
    _, plain, packed = source
    assert [json.loads((one / "manifest.json").read_text())["version"]
            for one in (plain, packed)] == [1, 2]
    copy = shutil.copytree(packed, directory / "copy")
    content = (copy / "store-1.rows.zst").read_bytes()[:-2]
    assert content.startswith(bytes.fromhex("28b52ffd")), "the magic number of zstd"
    (copy / "store-1.rows.zst").write_bytes(content)
    rewrite_manifest(copy, lambda manifest: manifest["files"][0].update(
        bytes=len(content), sha256=hashlib.sha256(content).hexdigest()))
    fails(65, "incomplete", "restore", copy, "--data", directory / "data")


def test_a_restored_node_does_not_own_the_unfinished_exports_of_the_original(directory, start_node):
    node = start_node(*SMALL_SEGMENTS)
    eventually(lambda: rows(node.data, "SELECT count(*) FROM ledger_exports"))
    with closing(sqlite3.connect(node.data / "store.sqlite")) as store, store:
        store.execute("INSERT INTO ledger_exports VALUES ('1', 'test-1', 'p/gifts.1.csv.gz', 9)")
    back_up(node, directory / "backup")
    succeeds("restore", directory / "backup", "--data", directory / "drill")
    assert rows(directory / "drill", "SELECT node, bytes FROM ledger_exports") == [("#restored", 9)]


@pytest.mark.long
def test_a_backup_has_the_exports_and_names_those_that_no_node_has(directory, start_node):
    folder = directory / "finance" / "2030-01-31T000000Z"
    node = start_node(*SMALL_SEGMENTS, "--ledger-exports", folder.parent)
    eventually(lambda: rows(node.data, "SELECT count(*) FROM export_files"))
    assert back_up(node, directory / "first")["missingExports"] == []

    large = os.urandom(5 << 20)
    files = {"whole.csv.gz": large, "growing.csv.gz.part": b"more than listed",
             "damaged.csv.gz": b"other", "manifest.json": b"{}"}
    folder.mkdir(parents=True)
    for name, content in {**files, "._whole.csv.gz": b"from a Mac"}.items():
        (folder / name).write_bytes(content)
    digest = hashlib.sha256(large).hexdigest()
    with closing(sqlite3.connect(node.data / "store.sqlite", timeout=60)) as store, store:
        store.executemany("INSERT INTO export_files VALUES (?, 'gifts', 'n', 1, 1, ?, ?)", [
            (f"{folder.name}/{name}.csv.gz", size, sha256) for name, size, sha256 in (
                ("whole", len(large), digest), ("growing", 9, ""), ("damaged", 5, digest),
                ("moved", 9, digest))])
    backup = directory / "second"
    fails(1, "--moved-exports", "backup", directory / "lacking", "--admin", admin_url(node))
    assert (directory / "lacking/manifest.json").exists()
    made = back_up(node, backup, "--moved-exports")
    verified = json.loads(succeeds("backup", "verify", backup, "--json").stdout)
    assert sorted(made["missingExports"]) == sorted(verified["missingExports"]) == [
        f"{folder.name}/damaged.csv.gz", f"{folder.name}/moved.csv.gz"]
    copy = backup / "exports" / folder.name
    assert {path.name: path.read_bytes() for path in copy.iterdir()} == files
    assert_private(backup)
    (next(backup.glob("node-*")) / ".DS_Store").touch()
    succeeds("restore", backup, "--data", directory / "restored")
    flip(copy / "whole.csv.gz")
    fails(65, "does not match its checksum", "backup", "verify", backup)


def test_nothing_is_overwritten(source, directory):
    node, first, _ = source
    (directory / "precious").write_text("kept")
    fails(78, "is not empty", "restore", first, "--data", directory)
    fails(78, "is not empty", "backup", directory, "--admin", admin_url(node))
    fails(64, "no node n9", "restore", first, "--node", "n9", "--data", directory / "data")
    fails(64, "use --data without --store", "restore", first, "--store", f"sqlite:{directory}/s")
    assert [path.name for path in directory.iterdir()] == ["precious"]


def test_a_node_starts_only_from_a_finished_restore_with_its_store(source, make_node):
    node = make_node()
    node.directory.mkdir()
    succeeds("restore", source[1], "--data", node.data)
    node.env = {"DOWNPOUR_STORE_URL": f"sqlite:{node.directory}/other.sqlite"}
    assert node.launch().wait() == 78 and "store was not" in node.log()
    node.env = None
    mark = node.data / "restore.json"
    mark.write_text(json.dumps(json.loads(mark.read_text()) | {"isComplete": False}))
    assert node.launch().wait() == 78 and "unfinished restore" in node.log()


def test_a_paused_node_resumes_by_itself_and_an_abandoned_backup_ends(source, directory):
    node = source[0]
    assert step(node, "POST", "", {"id": "a1", "lease": 2}).status == 200
    fails(75, "backup a1 is running", "backup", directory / "b", "--admin", admin_url(node))
    assert not (directory / "b").exists()
    assert step(node, "GET", "/a1/files").status == 400
    paused = step(node, "POST", "/a1/pause")
    assert command(node, "RAIN.GRAB", "rain", 2)[0] == "granted"
    resumed = step(node, "POST", "/a1/resume")
    assert resumed.status == 503 and "limit of 500 ms" in resumed.json()["detail"], paused.body
    eventually(lambda: "backup abandoned" in node.log(), 30, "the end of the lease")
    assert step(node, "GET", "/a1").status == 410


def test_a_backup_needs_the_admin_token(directory, start_node):
    tokens = {"DOWNPOUR_ADMIN_TOKEN": "a" * 32, "DOWNPOUR_ADMIN_READ_TOKEN": "r" * 32}
    node = start_node(*SMALL_SEGMENTS, env=tokens | {"DOWNPOUR_STORE_URL": "none"})
    fails(77, "read token", "backup", directory / "b", "--admin", admin_url(node),
          env={"DOWNPOUR_ADMIN_READ_TOKEN": "r" * 32})
    assert step(node, "GET", "/a1/files", token="r" * 32).status == 403
    back_up(node, directory / "b", env=tokens)
    assert "no store to audit" in succeeds("backup", "verify", directory / "b").stdout


@pytest.mark.long
@pytest.mark.load
def test_files_are_pinned_until_the_backup_ends(make_node):
    """It takes a minute until a segment is old enough to be compressed."""
    node = make_node(*SMALL_SEGMENTS).start()
    control = make_node(*SMALL_SEGMENTS, name="control").start()
    assert step(node, "POST", "", {"id": "a1", "lease": 600}).status == 200
    for one in (node, control):
        backups.prepare(one)
        with Load([one]) as load:
            load.progress(4000)
    eventually(lambda: list(control.data.glob("journal/*.zst")), 120, "a compressed segment")
    assert not list(node.data.glob("journal/*.zst"))
    assert step(node, "DELETE", "/a1").status == 200
    eventually(lambda: list(node.data.glob("journal/*.zst")), 30, "a compressed segment")
    back_up(node, node.directory / "backup")
    succeeds("backup", "verify", node.directory / "backup")


@pytest.mark.long
def test_a_mirror_that_is_ahead_of_the_backup_must_be_emptied(directory, make_node):
    redis = Redis(directory / "redis", *free_ports(1)).start()
    env = {"DOWNPOUR_REDIS_URL": redis.url}
    try:
        node = make_node(env=env).start()
        backups.prepare(node)
        back_up(node, directory / "backup")
        command(node, "RAIN.GRAB", "rain", 1000)
        wait_for_lag([node])
        node.signal(signal.SIGKILL)
        restored = make_node(name="restored", env=env)
        restored.directory.mkdir()
        succeeds("restore", directory / "backup", "--data", restored.data)
        restored.start()
        eventually(lambda: "another store" in restored.log(), 30, "the rejection of Redis")
        redis.client.flushdb()
        eventually(lambda: redis.client.exists("downpour:store"), 30, "the new owner")
        wait_for_lag([restored])
        operate(restored, "audit")
    finally:
        redis.kill()
