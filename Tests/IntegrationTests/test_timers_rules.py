"""Timers and the host: its time zone rules, and a restore."""

import shutil
from datetime import datetime
from zoneinfo import ZoneInfo, available_timezones

import pytest

import wallets
from coordination import pipeline, store_rows
from rooms import command


@pytest.mark.parametrize(("release", "rules"), [("2999a", "Phoenix"), ("2001a", "Chicago")])
def test_the_newer_zone_rules_apply(start_node, tmp_path, release, rules):
    (tmp_path / "America").mkdir()
    shutil.copy("/usr/share/zoneinfo/America/Phoenix", tmp_path / "America/Chicago")
    (tmp_path / "tzdata.zi").write_text(f"# version {release}\n")
    node = start_node(env={"TZDIR": str(tmp_path)})
    [due] = command(node, "TIMER.SET", "t", "CRON", "0 0 9 1 1 ? 2090", "ZONE", "America/Chicago")
    assert due == datetime(2090, 1, 1, 9, tzinfo=ZoneInfo(f"America/{rules}")).timestamp() * 1000


def test_zone_files_are_read_as_python_reads_them(start_node, tmp_path):
    # Under names that the runtime lacks, so that it cannot stand in for an unreadable file.
    (tmp_path / "Host").symlink_to("/usr/share/zoneinfo")
    (tmp_path / "+VERSION").write_text("2999a\n")
    node = start_node(env={"TZDIR": str(tmp_path)})
    days = [(datetime.now().year + 2, 7, 1), (2090, 3, 25), (2090, 3, 26), (2090, 11, 5)]
    times = [datetime(*day, 12, tzinfo=ZoneInfo(zone))
             for zone in sorted(available_timezones()) if "/" in zone for day in days]
    replies = pipeline(node, [
        ["TIMER.SET", "t", "CRON", f"0 0 12 {time:%d %m ? %Y}", "ZONE", f"Host/{time.tzinfo}"]
        for time in times])
    assert [time for time, reply in zip(times, replies) if reply != [time.timestamp() * 1000]] == []


def test_events_keep_their_keys_after_a_restore(start_node, tmp_path):
    node = start_node(env=wallets.SETTINGS)
    command(node, "TIMER.SET t AT +2s")
    node.stop()
    shutil.copytree(node.data, tmp_path / "copy")
    keys = []
    for _ in range(2):
        node.start()
        wallets.callback(node, {"payment": "p", "fen": 5, "wallet": "user:1"})
        wallets.await_events(node, "timer.fired", "t", 1)
        wallets.await_events(node, "wallet.topped_up", "p", 1)
        keys.append(sorted(store_rows(
            node, "SELECT type, subject, data ->> 'scheduled', data ->> 'provider' FROM outbox")))
        node.stop()
        shutil.rmtree(node.data)
        shutil.copytree(tmp_path / "copy", node.data)
    assert keys[0] == keys[1]
