"""A MariaDB server as a witness. It must be on another machine, so this needs namespaces."""

import pytest

import test_namespaces
from coordination import now_ms, start_together
from rooms import command, wait_for
from shifted_clock import HOUR_MS, ShiftedClock
from test_clocks import (
    AHEAD_MS,
    RAIN,
    assert_says,
    assert_true_time,
    await_problem,
    await_right,
    grab,
    report,
    run,
)
from test_namespaces import inside

network, maria = test_namespaces.network, test_namespaces.maria


@pytest.mark.long
def test_a_store_keeps_a_single_node_from_a_clock_that_jumps(network, maria, make_node):
    node = make_node(env={"DOWNPOUR_STORE_URL": maria.url})
    clock = ShiftedClock.of(node)
    with inside(network.space["n1"]):
        node.start()
        wait_for(lambda: report(node)["confirmed"], True, "the confirmation")
        assert [one["name"] for one in report(node)["witnesses"]] == ["the store"]
        command(node, f"RAIN.CREATE later {RAIN} OPENS {now_ms() + HOUR_MS}")
        clock.shift(AHEAD_MS)
        await_problem(node, "wrong_clock")
        assert grab(node, "later") == {"early"}
        assert_says(run(node, "clock accept"), 1, "witnesses contradict")

        node.kill()
        start_together([node])
        await_problem(node, "wrong_clock")
        assert grab(node, "later") == {"early"}
        clock.shift(0)
        await_right(node)
        assert_true_time(node)
