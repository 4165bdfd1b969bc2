"""Timers: RESP, the admin API and the CLI; cron times; and one event a firing through failures."""

import json
import signal
from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

import pytest
from croniter import croniter

import coordination
from cluster import Cluster, free_ports
from coordination import (
    HOUR_MS, SLACK_MS, SPREAD, admin, api, await_firings, cli, firings, insist, now_ms, pipeline,
    sleep_until, store_rows)
from node import eventually
from operators import audit, operate
from raw_websocket import PATIENCE_SECONDS
from rooms import command, error_code, metric, wait_for
from servers import MariaDB, Redis, wait_for_lag

UNKNOWN = {"next": None, "last": None, "fired": 0, "cron": None, "zone": None, "data": None}
EVERY_SECOND = "* * * * * ?"
COLUMNS = "name, cron, zone, data, next_at, last_at, fired"


def unix_ms(moment):
    return round(moment.timestamp() * 1000)


def listed(node, prefix="", count=100):
    """The pages of TIMER.LIST, joined and sorted."""
    cursor, names = "0", []
    while True:
        cursor, page = command(node, "TIMER.LIST", "CURSOR", cursor, "COUNT", count)
        assert len(page) <= count
        names += page
        if cursor == "0":
            return sorted(one for one in names if one.startswith(prefix))


def coming_seconds(count):
    """`count` full seconds from 1 to 2 s ahead, and an expression that next fires at just those."""
    due = [(now_ms() // 1000 + 2 + index) * 1000 for index in range(count)]
    moments = [datetime.fromtimestamp(one / 1000, UTC) for one in due]
    if moments[0].minute != moments[-1].minute:
        # An expression cannot name seconds of two minutes without naming others, too.
        sleep_until(due[0] + (58 - moments[0].second) * 1000)
        return coming_seconds(count)
    first, last = moments[0], moments[-1]
    return due, f"{first.second}-{last.second} {first.minute} {first.hour} * * ?"


def scheduled(node, timer):
    return [event["scheduled"] for event in firings(node, timer)]


# Commands


@pytest.mark.parametrize("protocol", [2, 3])
def test_a_timer_is_set_replaced_and_cancelled(shared, name, protocol):
    at = now_ms() + HOUR_MS
    with shared.resp(protocol) as resp:
        assert resp.mapping("TIMER.INFO", name) == UNKNOWN
        assert resp.call("TIMER.SET", name, "AT", at, "DATA", '{"n":1}') == [at]
        assert resp.mapping("TIMER.INFO", name) == {**UNKNOWN, "next": at, "data": '{"n":1}'}
        [due] = resp.call("timer.set", name, "zone", "Asia/Shanghai", "cron", "0 0 20 1 1 ? 2099")
        assert due == unix_ms(datetime(2099, 1, 1, 12, tzinfo=UTC))
        assert resp.mapping("TIMER.INFO", name) == {
            **UNKNOWN, "next": due, "cron": "0 0 20 1 1 ? 2099", "zone": "Asia/Shanghai"}
        assert [resp.call("TIMER.CANCEL", name) for _ in range(2)] == [1, 0]
        assert resp.mapping("TIMER.INFO", name) == UNKNOWN


def test_at_takes_dates_and_relative_times(resp, name):
    assert resp.call("TIMER.SET", name, "AT", "2099-01-01T20:00:00+08:00") == [
        unix_ms(datetime(2099, 1, 1, 12, tzinfo=UTC))]
    began = now_ms()
    [due] = resp.call("TIMER.SET", name, "AT", "+5m")
    assert began - SLACK_MS <= due - 300_000 <= now_ms() + SLACK_MS
    resp.call("TIMER.CANCEL", name)


def test_a_one_time_timer_fires_once_however_often_it_is_set(shared, resp, name):
    at, data = now_ms() + 300, {"order": "安", "items": [1, 2.5, None]}
    words = ["TIMER.SET", name, "AT", at, "DATA", json.dumps(data, ensure_ascii=False)]
    assert resp.call(*words) == [at]
    assert await_firings(shared, name, 1) == [{"scheduled": at, "data": data}]
    assert now_ms() >= at
    resp.call(*words)
    info = resp.mapping("TIMER.INFO", name)
    assert (info["next"], info["fired"]) == (None, 1) and at <= info["last"] <= now_ms()
    assert name not in listed(shared)
    assert resp.call("TIMER.CANCEL", name) == 0

    # Another time makes it another timer. A past time fires at once, whatever MISSED says.
    resp.call("TIMER.SET", name, "AT", at - HOUR_MS, "MISSED", "skip")
    assert await_firings(shared, name, 2)[1:] == [{"scheduled": at - HOUR_MS, "data": None}]


def test_a_cancelled_or_replaced_timer_does_not_fire(shared, name):
    at = now_ms() + 700
    pipeline(shared, [
        f"TIMER.SET {name}-cancelled AT {at}", f"TIMER.CANCEL {name}-cancelled",
        f"TIMER.SET {name}-moved AT {at}", f"TIMER.SET {name}-moved AT {at + 200}"])
    in_time = now_ms() < at
    wait_for(lambda: scheduled(shared, f"{name}-moved")[-1:], [at + 200], "the later firing")
    if in_time:
        assert scheduled(shared, f"{name}-moved") == [at + 200]
        assert scheduled(shared, f"{name}-cancelled") == []


def test_a_cron_timer_fires_until_it_is_cancelled_and_the_store_follows(shared, resp, name):
    def row():
        return store_rows(shared, f"SELECT {COLUMNS} FROM v1_timers WHERE name = ?", name)
    [first] = resp.call("TIMER.SET", name, "CRON", EVERY_SECOND, "ZONE", "Asia/Tokyo", "DATA", "7")
    assert await_firings(shared, name, 2)[:2] == [
        {"scheduled": first, "data": 7}, {"scheduled": first + 1000, "data": 7}]
    [(*definition, next_at, last_at, fired)] = row()
    assert definition == [name, EVERY_SECOND, "Asia/Tokyo", "7"]
    assert fired >= 2 and last_at >= first + 1000 and next_at >= first + 2000
    assert resp.call("TIMER.CANCEL", name) == 1
    wait_for(row, [], "the removal of the row")


@pytest.mark.long
def test_the_list_has_every_timer_of_the_cluster_once(trio, name):
    names = sorted(f"{name}-{number}" for number in range(150))
    command(trio[0], "TIMER.INFO", name)
    pipeline(trio[0], [f"TIMER.SET {one} AT +1h" for one in names])
    for node, count in zip(trio, (7, 100, 1000)):
        assert listed(node, f"{name}-", count) == names
    assert len(command(trio[1], "TIMER.LIST")[1]) == 100
    assert pipeline(trio[2], [f"TIMER.CANCEL {one}" for one in names]) == [1] * len(names)
    assert listed(trio[1], f"{name}-") == []


def test_a_pipeline_takes_effect_in_order_at_any_node(trio, name):
    at = now_ms() + HOUR_MS
    command(trio[0], "TIMER.INFO", name)
    for node in trio:
        assert pipeline(node, [
            f"TIMER.SET {name} AT {at}", f"TIMER.SET {name} AT {at + 1}", f"TIMER.INFO {name}",
            "PING", f"TIMER.CANCEL {name}", f"TIMER.CANCEL {name}", f"TIMER.INFO {name}",
        ]) == [[at], [at + 1], {**UNKNOWN, "next": at + 1}, "PONG", 1, 0, UNKNOWN]


def test_bad_arguments_get_an_error_and_leave_the_timer_as_it_was(resp, name):
    at, largest = now_ms() + HOUR_MS, json.dumps("x" * 4094)
    resp.call("TIMER.SET", name, "AT", at, "DATA", largest)
    crons = ["", "* * * *", "* * * * * * * *", "60 * * * *", "* 24 * * *", "* * 0 * *",
             "* * * 13 *", "* * * * 8", "*/0 * * * *", "0 0 0 ? * 0", "a b c d e", "每天",
             f"{2**64} * * * *", "0 0 30 2 *", "0 0 0 1 1 ? 2001"]
    zones = ["Mars/Olympus", "", "Asia", "Asia/../UTC", "z" * 300]
    for words in [
            ["DATA", "1"], ["AT", at, "CRON", "* * * * *"], ["AT", at // 1000], ["AT", "soon"],
            ["AT", -1], ["AT", "2099-01-01 20:00"], ["AT", at, "MISSED", "all"],
            ["AT", at, "DATA", "{not json"], ["AT", at, "DATA", b'"\xff"'],
            ["AT", at, "DATA", json.dumps("x" * 4095)], *(["CRON", cron] for cron in crons),
            *(["CRON", "* * * * *", "ZONE", zone] for zone in zones)]:
        assert error_code(resp, "TIMER.SET", name, *words) == "BADARG", words
    for line in ("SET a/b AT +1h", "LIST COUNT 0", "LIST COUNT 1001", "LIST CURSOR ?"):
        assert error_code(resp, f"TIMER.{line}") == "BADARG", line
    for line in (f"SET {name}", f"SET {name} AT", f"SET {name} IN 5", "CANCEL", "INFO a b"):
        assert error_code(resp, f"TIMER.{line}") in ("ERR", "BADARG"), line
    assert resp.mapping("TIMER.INFO", name) == {**UNKNOWN, "next": at, "data": largest}
    resp.call("TIMER.CANCEL", name)


def test_the_admin_api(trio, name):
    node, base, at = trio[1], f"/v1/timers/{name}", now_ms() + HOUR_MS
    command(node, "TIMER.INFO", name)
    assert api(node, "POST", base + "/set", {"at": at, "missed": "skip"}) == {"next": at}
    due = api(node, "POST", base + "/set", {
        "cron": "0 0 20 1 1 ? 2099", "zone": "Asia/Shanghai", "data": {"rain": ["a", 1]}})["next"]
    assert api(node, "GET", base) == command(node, "TIMER.INFO", name) == {
        **UNKNOWN, "next": due, "cron": "0 0 20 1 1 ? 2099", "zone": "Asia/Shanghai",
        "data": '{"rain":["a",1]}'}
    page = api(node, "GET", "/v1/timers?cursor=0&count=1000")
    assert page["cursor"] == "0" and name in page["names"]
    for body in ({}, {"at": at // 1000}, {"at": at, "cron": "* * * * *"}, {"cron": "never"}):
        assert admin(node, "POST", base + "/set", body).status == 400, body
    assert [api(node, "POST", base + "/cancel") for _ in range(2)] == [
        {"cancelled": 1}, {"cancelled": 0}]
    assert api(node, "GET", base) == UNKNOWN


def test_the_command_line(shared, name):
    due = cli(shared, f"timer set {name} --zone Asia/Shanghai --data [1] --cron", "0 20 1 1 *")
    info = cli(shared, f"timer info {name}")
    assert (info["next"], info["cron"], info["data"]) == (due["next"], "0 20 1 1 *", "[1]")
    assert name in operate(shared, "timer", "list", "--count", 1000).stdout
    bad = operate(shared, "timer", "set", name, "--cron", "61 * * * *", check=False)
    assert bad.returncode != 0 and "61" in bad.stderr
    assert cli(shared, f"timer cancel {name}") == {"cancelled": 1}


def test_roles_and_metrics(start_node):
    node = start_node(env=coordination.ACCOUNTS)
    with node.resp() as app, node.resp() as operator:
        app.call("AUTH shop s-secret")
        operator.call("AUTH ops o-secret")
        for line in ("SET a AT +1h", "SET b AT +1h", "CANCEL b", "INFO a"):
            assert error_code(app, f"TIMER.{line}") == "NOPERM", line
            operator.call(f"TIMER.{line}")
        wait_for(lambda: [metric(node, f"downpour_domain_{kind}", 'domain="timers"')
                          for kind in ("items", "commands_total", "records_total")],
                 [1, 4, 3], "the metrics")
        assert error_code(app, "TIMER.LIST") == "NOPERM"
    assert admin(node, "GET", "/v1/timers").status == 401
    assert admin(node, "GET", "/v1/timers", token="read-secret").json()["names"] == ["a"]
    assert admin(node, "POST", "/v1/timers/a/cancel", token="read-secret").status == 403


# Cron times


def by_croniter(expression, zone, after_ms):
    """The next firing. croniter puts seconds last, and counts Sunday as 0."""
    start = datetime.fromtimestamp(after_ms / 1000, ZoneInfo(zone))
    return unix_ms(croniter(expression, start).get_next(datetime))


def next_firings(node, timer, expressions, zone):
    replies = pipeline(node, [*(["TIMER.SET", timer, "CRON", one, "ZONE", zone]
                                for one in expressions), ["TIMER.CANCEL", timer]])
    assert all(isinstance(reply, list) for reply in replies[:-1]), replies
    return [reply[0] for reply in replies[:-1]]


FIVE_FIELDS = [
    "* * * * *", "*/7 * * * *", "5,35 9-17 * * 1-5", "0 20 * * FRI", "0 8 * * 0", "0 8 * * 7",
    "10-40/15 */5 * * *", "0 0 31 * *", "59 23 29 2 *", "0 12 1 jan,JUL *", "0 9 13 * 5",
    "@daily", "@weekly"]
QUARTZ = {
    "0 0 10 ? * MON": "0 10 * * 1", "0 0 10 ? * 1": "0 10 * * 0", "0 0 12 L * ?": "0 12 L * *",
    "30 0/20 * * * ?": "*/20 * * * * 30", "0 15 10 ? * 2-6": "15 10 * * 1-5",
    "0 0 12 ? * 6#3": "0 12 * * 5#3", "0 0 12 ? * 6L": "0 12 * * L5",
    "15 0 6 1 * ? *": "0 6 1 * * 15", "0 0 12 15W * ?": "0 12 15W * *"}


@pytest.mark.parametrize("zone", ["UTC", "Asia/Shanghai", "Asia/Kathmandu", "Pacific/Honolulu"])
def test_cron_times_agree_with_croniter(shared, name, zone):
    expressions = {**{one: one for one in FIVE_FIELDS}, **QUARTZ}
    began = now_ms() - SLACK_MS
    found = next_firings(shared, name, expressions, zone)
    ended = now_ms() + SLACK_MS
    for (ours, theirs), due in zip(expressions.items(), found):
        assert by_croniter(theirs, zone, began) <= due <= by_croniter(theirs, zone, ended), ours
        assert due == by_croniter(theirs, zone, due - 1000), ours


def clock_changes(zone):
    """The instants at which the zone's offset changes, in the two years from three days ahead."""
    def offset(moment):
        return moment.astimezone(zone).utcoffset()
    today = datetime.now(UTC).replace(hour=0, minute=0, second=0, microsecond=0)
    for day in (today + timedelta(days=ahead) for ahead in range(3, 733)):
        if offset(day) != offset(day + timedelta(days=1)):
            steps = (day + timedelta(minutes=15 * step) for step in range(97))
            yield next(moment for moment in steps if offset(moment) != offset(day))


# Lord Howe changes by half an hour, Santiago at midnight, and Chatham at a quarter to three.
@pytest.mark.parametrize("zone", [
    "America/New_York", "Europe/Berlin", "Australia/Lord_Howe", "America/Santiago",
    "Pacific/Chatham"])
def test_cron_times_around_changes_of_daylight_saving_time(shared, name, zone):
    rules, expected, kinds = ZoneInfo(zone), {}, set()
    for change in clock_changes(rules):
        on_the_wall = change.astimezone(rules).replace(tzinfo=None, fold=0)
        for wall in (on_the_wall + timedelta(minutes=15 * step) for step in range(-10, 11)):
            first, second = (unix_ms(wall.replace(tzinfo=rules, fold=fold)) for fold in (0, 1))
            fields = f"{wall.minute} {wall.hour} {wall.day} {wall.month}"
            # croniter has its own rules for the first two kinds.
            if first > second:
                kind, due = "skipped", unix_ms(change)
            elif first < second:
                kind, due = "repeated", first
            else:
                kind, due = "plain", by_croniter(f"{fields} *", zone, first - 48 * HOUR_MS)
            kinds.add(kind)
            expected[f"0 {fields} ? {wall.year}"] = due
            if change < datetime.now(UTC) + timedelta(days=360):
                expected[f"{fields} *"] = due
    if not kinds:
        pytest.skip(f"{zone} no longer changes its clocks")
    assert kinds == {"skipped", "repeated", "plain"}
    assert dict(zip(expected, next_firings(shared, name, expected, zone))) == expected


# Failures


@pytest.mark.parametrize("how", ["kill", "stop"])
def test_a_restart_keeps_timers_and_fires_none_again(start_node, how):
    node, past = start_node(), now_ms() - 5
    names = ["cancelled", "cron", "finished", "pending"]
    pipeline(node, [
        "TIMER.SET cancelled AT +1h", "TIMER.CANCEL cancelled", f"TIMER.SET finished AT {past}",
        ["TIMER.SET", "cron", "CRON", "0 0 20 1 1 ? 2099", "ZONE", "Europe/Berlin", "DATA", "[1]"],
        "TIMER.SET pending AT +1h DATA true MISSED skip"])
    wait_for(lambda: command(node, "TIMER.INFO finished")["fired"], 1, "the firing")
    before = [command(node, "TIMER.INFO", one) for one in names]

    coordination.restart(node, how)
    command(node, f"TIMER.SET finished AT {past}")
    assert [command(node, "TIMER.INFO", one) for one in names] == before
    assert listed(node) == ["cron", "pending"]
    command(node, f"TIMER.SET pending AT {past}")
    await_firings(node, "pending", 1)
    wait_for_lag([node])
    assert scheduled(node, "finished") == [past]
    assert (result := audit(node)).returncode == 0, result.stdout + result.stderr


@pytest.mark.parametrize("outage", [
    "kill", pytest.param("stop", marks=pytest.mark.long),
    pytest.param("pause", marks=pytest.mark.long)])
def test_missed_firings_are_made_up_once_or_skipped(start_node, outage):
    node = start_node()
    due, cron = coming_seconds(2)
    replies = pipeline(node, [
        ["TIMER.SET", "default", "CRON", cron, "ZONE", "UTC"],
        ["TIMER.SET", "at-once", "AT", due[-1]],
        ["TIMER.SET", "once", "CRON", cron, "ZONE", "UTC", "MISSED", "once"],
        ["TIMER.SET", "skip", "CRON", cron, "ZONE", "UTC", "MISSED", "skip"],
        ["TIMER.SET", "at-skip", "AT", due[-1], "MISSED", "skip"]])
    node.signal({"kill": signal.SIGKILL, "stop": signal.SIGTERM, "pause": signal.SIGSTOP}[outage])
    if outage != "pause":
        node.wait()
    if now_ms() >= due[0]:
        pytest.skip("the machine was too slow to begin the outage before the first firing")
    assert replies == [[due[0]], [due[-1]], [due[0]], [due[0]], [due[-1]]]
    if outage == "pause":
        sleep_until(due[-1] + 6000)
        node.signal(signal.SIGCONT)
    else:
        sleep_until(due[-1] + 1100)
        node.start()

    tomorrow = due[0] + 24 * HOUR_MS
    expected = {"default": ([due[0]], tomorrow), "once": ([due[0]], tomorrow),
                "skip": ([], tomorrow), "at-once": ([due[-1]], None), "at-skip": ([], None)}
    for timer, (events, following) in expected.items():
        wait_for(lambda timer=timer: command(node, "TIMER.INFO", timer)["next"], following, timer)
        assert command(node, "TIMER.INFO", timer)["fired"] == len(events), timer
    wait_for(lambda: {timer: scheduled(node, timer) for timer in expected},
             {timer: events for timer, (events, _) in expected.items()}, "the events")


@pytest.mark.long
def test_a_firing_near_the_end_of_a_long_pause_is_missed(start_node):
    node, at = start_node(), now_ms() + 9000
    timers = [f"timer-{number}" for number in range(SPREAD)]
    pipeline(node, [f"TIMER.SET {one} AT {at} MISSED skip" for one in timers])
    node.signal(signal.SIGSTOP)
    sleep_until(max(at + 2000, now_ms() + 6000))
    node.signal(signal.SIGCONT)
    wait_for(lambda: listed(node), [], "the end of the timers")
    assert sum(command(node, "TIMER.INFO", one)["fired"] for one in timers) == 0


@pytest.mark.long
@pytest.mark.parametrize("victims", [1, 3])
def test_each_firing_is_one_event_when_primaries_are_killed(directory, make_node, victims):
    cluster = Cluster(directory, make_node, replicas=2)
    nodes = coordination.start_three(cluster)
    due, cron = coming_seconds(3)
    crons = [f"cron-{number}" for number in range(SPREAD)]
    # One is due every 5 ms, so that the kill meets firings at every stage.
    singles = {f"at-{number}": due[0] + 5 * number for number in range(400)}
    pipeline(nodes[1], [*(["TIMER.SET", one, "CRON", cron, "ZONE", "UTC"] for one in crons),
                        *(["TIMER.SET", one, "AT", at] for one, at in singles.items())])
    sleep_until(due[1])
    for node in nodes[:victims]:
        node.kill()

    def finished():
        infos = pipeline(nodes[1], [["TIMER.INFO", one] for one in [*crons, *singles]])
        return all(isinstance(info, dict) and (info["next"] or 2**63) > due[-1] for info in infos)
    if victims < len(nodes):
        eventually(finished, PATIENCE_SECONDS, "the firings without the killed node")
    # A former primary comes back with a journal that may end in firings that were not committed.
    coordination.start_together(nodes[:victims])
    eventually(finished, PATIENCE_SECONDS, "the firings")
    fired = {one: insist(nodes, "TIMER.INFO", one)["fired"] for one in crons}

    def events():
        found = {}
        for timer, data in store_rows(nodes[1], "SELECT subject, data FROM outbox"):
            found.setdefault(timer, []).append(json.loads(data)["scheduled"])
        return found
    eventually(lambda: sum(map(len, events().values())) >= len(singles) + sum(fired.values()),
               PATIENCE_SECONDS, "the events")
    wait_for_lag(nodes)
    found = events()
    assert {one: found.get(one) for one in singles} == {one: [at] for one, at in singles.items()}
    for one in crons:
        assert len(found[one]) == len(set(found[one]) & set(due)) == fired[one], (one, found[one])


def test_mariadb_has_the_timers_and_redis_their_events(directory, start_node, request):
    maria_port, redis_port = free_ports(2)
    maria, mirror = MariaDB(directory / "maria", maria_port), Redis(directory / "redis", redis_port)
    for server in (maria, mirror):
        request.addfinalizer(server.kill)
        server.start()
    node = start_node(env={"DOWNPOUR_STORE_URL": maria.url, "DOWNPOUR_REDIS_URL": mirror.url})
    at, cron = now_ms(), "0 0 20 1 1 ? 2099"
    command(node, "TIMER.SET", "Gone", "AT", "+1h")
    # Names differ by case, which a collation must not fold.
    [due] = command(node, "TIMER.SET", "gone", "CRON", cron, "ZONE", "Asia/Tokyo", "DATA", "[1]")
    command(node, "TIMER.CANCEL", "Gone")
    command(node, "TIMER.SET", "now", "AT", at, "DATA", '{"gift":"🌹"}')

    [(_, entry)] = eventually(lambda: mirror.client.xrange("downpour:events"), PATIENCE_SECONDS)
    event = json.loads(entry["event"])
    assert (event["type"], event["subject"], event["data"]) == (
        "timer.fired", "now", {"scheduled": at, "data": {"gift": "🌹"}})
    [[event_id, data]] = maria.sql("SELECT id, hex(data) FROM outbox", "dp")
    assert (event_id, json.loads(bytes.fromhex(data))) == (event["id"], event["data"])
    wait_for(lambda: maria.sql(f"SELECT {COLUMNS} FROM v1_timers WHERE name <> 'now'", "dp"),
             [["gone", cron, "Asia/Tokyo", "[1]", str(due), "NULL", "0"]], "the rows")
    finished = maria.sql("SELECT next_at, fired FROM timers WHERE name = 'now'", "dp")
    assert finished == [["NULL", "1"]]
