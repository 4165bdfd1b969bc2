"""Wrong wall clocks, with real nodes: what they must not decide, and how an operator sees them."""

import json
import time

import pytest

import rooms
import wallets
from cluster import Cluster
from coordination import admin, api, now_ms, restart, start_together, store_rows
from node import eventually
from operators import audit, operate, operate_json
from raw_websocket import PATIENCE_SECONDS
from rooms import command, metric, wait_for
from servers import wait_for_lag
from shifted_clock import HOUR_MS, MINUTE_MS, YEAR_MS, ShiftedClock
from wallets import retried

AHEAD_MS = 8 * HOUR_MS
# Enough users, timers and slices to reach shards of every node.
SPREAD = 48
RAIN = f"AMOUNT 1000000 COUNT 10000 SLICES {SPREAD}"


def outcomes(node, lines):
    return {reply[0] if isinstance(reply, list) else reply for reply in retried(node, lines)}


def grab(node, rain, first=0):
    return outcomes(node, [f"RAIN.GRAB {rain} {first + user}" for user in range(SPREAD)])


def reserve(node, sku, seconds):
    command(node, f"STOCK.CREATE {sku} UNITS 4800 SLICES {SPREAD} HOLD {seconds}")
    replies = retried(node, [f"STOCK.RESERVE {sku} {user} 1 r" for user in range(SPREAD)])
    assert {reply[0] for reply in replies} <= {"reserved", "repeat"}
    return [reply[1] for reply in replies]


def states(node, orders):
    return {reply["state"] for reply in retried(node, [f"ORDER.INFO {one}" for one in orders])}


def set_timers(node, prefix, at):
    names = [f"{prefix}-{number}" for number in range(SPREAD)]
    assert all(isinstance(reply, list)
               for reply in retried(node, [f"TIMER.SET {name} AT {at}" for name in names]))
    return names


def fired(node, timers):
    return {reply["fired"] for reply in retried(node, [f"TIMER.INFO {one}" for one in timers])}


def stamp_shards(node):
    """Writes entries all over the node's shards, so that they take on its time."""
    command(node, f"RAIN.CREATE stamp {RAIN}")
    assert grab(node, "stamp") <= {"granted", "repeat"}
    set_timers(node, "stamp", "+1h")


def assert_true_time(node, tag="new"):
    """New rains, orders and timers go by the machine's time."""
    later = now_ms() + 30 * MINUTE_MS
    command(node, f"RAIN.CREATE {tag}-opens {RAIN} OPENS {later}")
    command(node, f"RAIN.CREATE {tag}-closes {RAIN} CLOSES {later}")
    orders = reserve(node, f"{tag}-sku", 1)
    waiting, due = set_timers(node, f"{tag}-later", later), set_timers(node, f"{tag}-due", "+1s")
    assert grab(node, f"{tag}-opens") == {"early"}
    assert grab(node, f"{tag}-closes") <= {"granted", "repeat"}
    wait_for(lambda: (states(node, orders), fired(node, due)), ({"expired"}, {1}), "the deadlines")
    assert fired(node, waiting) == {0}


def report(node):
    return api(node, "GET", "/v1/clock")


def await_problem(node, problem):
    wait_for(lambda: report(node)["problem"], problem, "the clock's problem")


def await_right(node):
    """Waits until `clock show` finds nothing on any node."""
    wait_for(lambda: json.loads(run(node, "clock show --json").stdout)["findings"], [], "findings")


def run(node, line, **options):
    return operate(node, *line.split(), check=False, **options)


def assert_says(result, code, text):
    assert (result.returncode, text in result.stdout + result.stderr) == (code, True), result


def assert_clean_books(node):
    wait_for_lag([node])
    assert node.stop() == 0
    result = audit(node)
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.mark.long
def test_one_wrong_clock_of_three_decides_nothing_and_every_node_names_it(directory, make_node):
    cluster = Cluster(directory, make_node, cores=1, replicas=2)
    nodes = wrong, other, _ = list(cluster.nodes.values())
    clock = ShiftedClock.of(wrong)
    cluster.start()
    wait_for(lambda: [len(report(one)["witnesses"]) for one in nodes], [2] * 3, "the witnesses")
    in_an_hour = now_ms() + HOUR_MS
    command(other, f"RAIN.CREATE later {RAIN} OPENS {in_an_hour}")
    command(other, f"RAIN.CREATE running {RAIN} CLOSES {in_an_hour}")
    orders, timers = reserve(other, "sku", 1800), set_timers(other, "later", in_an_hour)

    def assert_unharmed(first_user):
        assert grab(wrong, "later", first_user) == {"early"}
        assert grab(wrong, "running", first_user) <= {"granted", "repeat"}
        assert (states(wrong, orders), fired(wrong, timers)) == ({"reserved"}, {0})

    clock.shift(AHEAD_MS)
    await_problem(wrong, "wrong_clock")
    assert_unharmed(0)
    assert metric(wrong, "downpour_clock_offset_seconds") == pytest.approx(8 * 3600, abs=2)
    assert metric(other, "downpour_clock_offset_seconds") == 0
    eventually(lambda: "the clock is wrong" in wrong.log())
    for node in nodes:
        assert_says(run(node, "cluster status"), 1, "the clock of n1 is wrong")
    assert_says(run(other, "clock show"), 1, "8h ahead of its witnesses")
    assert_says(run(other, "clock accept"), 1, "witnesses contradict the clock of n1")
    assert_says(run(other, "clock accept --force"), 1, "a majority overrules the clock of n1")
    assert_unharmed(100)

    wrong.kill()
    start_together([wrong])
    cluster.wait_settled()
    await_problem(wrong, "wrong_clock")
    assert_unharmed(200)

    clock.shift(-AHEAD_MS)
    wait_for(lambda: round(report(wrong)["offsetMs"] / HOUR_MS), -8, "the step backwards")
    assert_true_time(wrong)

    clock.shift(0)
    await_right(other)
    eventually(lambda: run(other, "cluster status").returncode == 0, PATIENCE_SECONDS)
    assert_unharmed(300)


@pytest.mark.long
def test_a_cluster_whose_clocks_were_all_ahead_goes_back_when_accepted(directory, make_node):
    cluster = Cluster(directory, make_node, cores=1)
    nodes = first, _, last = list(cluster.nodes.values())
    clocks = [ShiftedClock.of(node, AHEAD_MS) for node in nodes]
    cluster.start()
    wait_for(lambda: [report(one)["confirmed"] for one in nodes], [True] * 3, "the confirmation")
    stamp_shards(first)
    for clock in clocks:
        clock.shift(0)
    for node in nodes:
        await_problem(node, "log_ahead")
    wait_for(lambda: report(first)["shardsAhead"] > 0, True, "the count of shards that are ahead")
    assert_says(run(first, "cluster status"), 1, "in the future")
    assert_says(run(first, "clock accept --node n9"), 64, "the nodes are n1, n2, n3")

    last.kill()
    partial = run(first, "clock accept --json")
    assert_says(partial, 69, "no reply from n3")
    assert json.loads(partial.stdout)["accepted"] == ["n1", "n2"]
    start_together([last])
    cluster.wait_linked()
    run(first, "clock accept")
    await_right(first)
    assert_true_time(first)


@pytest.mark.parametrize("how", ["running", pytest.param("stop", marks=pytest.mark.long), "kill"])
def test_a_single_node_that_started_ahead_is_right_once_its_clock_is(make_node, how):
    node = make_node()
    clock = ShiftedClock.of(node, AHEAD_MS)
    stamp_shards(node.start())
    orders = reserve(node, "sku", 600)
    if how == "stop":
        assert node.stop() == 0
    elif how == "kill":
        node.kill()
    clock.shift(0)
    if how != "running":
        start_together([node])
    await_right(node)
    assert_true_time(node)
    wait_for(lambda: {reply["expires"] <= now_ms() + 10 * MINUTE_MS
                      for reply in retried(node, [f"ORDER.INFO {one}" for one in orders])},
             {True}, "the shortened holds")
    assert metric(node, "downpour_clock_shards_set_back_total") > 0
    assert_clean_books(node)


# Old messages are first looked for a minute after the start.
@pytest.mark.parametrize("seconds", [0, pytest.param(65, marks=pytest.mark.long)])
@pytest.mark.parametrize("how", ["running", "restarted"])
def test_a_single_node_a_year_ahead_forgets_no_transfer_and_no_chat(make_node, join, how, seconds):
    node = make_node(env=rooms.UNLIMITED)
    clock = ShiftedClock.of(node)
    wallets.fund(node.start(), 1000, "user:ann")
    transfer = "WALLET.TRANSFER user:ann merchant:tea 100 once"
    assert command(node, transfer)[0] == "transferred"
    join(node, "ann", "hall").say("hall", "hello")

    def chat():
        return store_rows(node, "SELECT body FROM v1_room_messages")
    wait_for(chat, [("hello",)], "the stored chat")
    clock.shift(YEAR_MS)
    if how == "restarted":
        restart(node, "stop")
        assert report(node)["timeMs"] > now_ms() + YEAR_MS - HOUR_MS
    else:
        await_problem(node, "pending_step")
    time.sleep(seconds)
    assert command(node, "WALLET.TRANSFER user:ann merchant:tea 1 other")[0] == "transferred"
    assert command(node, transfer)[0] == "repeat"
    clock.shift(0)
    await_right(node)
    assert command(node, transfer)[0] == "repeat"
    wallets.await_balances(node, {"user:ann": 899, "merchant:tea": 101})
    assert chat() == [("hello",)]
    history = join(node, "bob", "hall").history("room.messages", room="hall")
    assert [one["text"] for one in history] == ["hello"]


def test_a_step_waits_for_an_operator_whose_own_clock_agrees(make_node):
    node = make_node()
    clock = ShiftedClock.of(node)
    timers = set_timers(node.start(), "later", "+1h")
    assert_says(run(node, "clock accept"), 0, "there is nothing to accept")
    clock.shift(AHEAD_MS)
    await_problem(node, "pending_step")
    assert metric(node, "downpour_clock_problem", "pending_step") == 1
    assert_says(run(node, "cluster status"), 1, "has stepped 8h forwards")
    assert_says(run(node, "clock accept"), 1, "ahead of this machine's")
    assert admin(node, "POST", "/v1/clock/accept", {"now": now_ms()}).status == 409
    assert_says(run(node, "clock accept --dry-run", env=clock.env), 0, "cannot be undone")
    assert (report(node)["problem"], fired(node, timers)) == ("pending_step", {0})

    assert operate_json(node, "clock", "accept", env=clock.env)["accepted"] == ["test-1"]
    wait_for(lambda: fired(node, timers), {1}, "the timers")
    eventually(lambda: any("action=clock.accept" in line and "result=ok" in line
                           for line in node.log().splitlines()))


def test_a_step_backwards_stalls_nothing_and_shortens_no_hold(make_node):
    node = make_node()
    clock = ShiftedClock.of(node)
    api(node.start(), "POST", "/v1/clock/accept", {"now": now_ms()})
    clock.shift(-AHEAD_MS)
    await_problem(node, "log_ahead")
    assert_says(run(node, "clock show"), 1, "8h behind the node's log")
    orders = reserve(node, "sku", 1800)
    assert_true_time(node)
    wait_for_lag([node])
    clock.shift(0)
    await_right(node)
    assert states(node, orders) == {"reserved"}
    assert_clean_books(node)


@pytest.mark.long
def test_accept_repairs_shards_that_protocol_16_left_in_the_future(make_node):
    node = make_node()
    clock = ShiftedClock.of(node, AHEAD_MS)
    stamp_shards(node.start())
    assert node.stop() == 0
    clock.shift(0)
    # An earlier release writes no such file.
    (node.data / "clock").unlink(missing_ok=True)
    start_together([node])
    assert_says(run(node, "cluster status"), 1, "downpour clock accept")
    assert metric(node, "downpour_clock_shards_ahead") > 0
    assert_says(run(node, "clock accept"), 0, "accepted the clock of test-1")
    assert_true_time(node)
    restart(node, "kill")
    assert_says(run(node, "clock show"), 0, "no node reports a wrong clock")
    assert_true_time(node, "again")
    assert_clean_books(node)
