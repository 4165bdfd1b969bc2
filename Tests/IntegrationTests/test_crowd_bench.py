"""bench/crowd runs, with tiny crowds, and its counts add up. No speed is asserted."""

import json
import os
import subprocess
import sys
from xml.etree import ElementTree

import pytest

from node import BINARY, ROOT


@pytest.fixture
def bench(directory):
    def run(words, *more):
        cache = [] if words.startswith("zone") else ["--cache", directory / "cache"]
        result = subprocess.run(
            [sys.executable, "-B", ROOT / "bench/crowd", *words.split(), *more, "--binary", BINARY,
             "--json", directory / "figures.json", *cache,
             "--scratch", directory], capture_output=True, text=True, timeout=300)
        assert result.returncode == 0, result.stdout + result.stderr
        return json.loads((directory / "figures.json").read_text())["figures"]
    return run


@pytest.mark.long
def test_viewers_join_over_tls(bench):
    figures = bench("join --phones 100 --calm-phones 20")
    for name, count in (("calm", 20), ("herd", 100)):
        assert figures[name]["joined"] == figures[name]["joined_each_second"][-1] == count
        assert figures[name]["dials"] >= count
        assert figures[name]["early_viewers"]["other"] == 0


@pytest.mark.long
def test_each_arrival_is_counted_once_on_both_sides(bench, directory):
    figures = bench("overload --phones 20 --peak-requests 200 --seconds 0.2 --factors 0.5 3",
                    "--svg", directory / "plot.svg")
    for side in ("ours", "peer"):
        steps = figures[side]["steps"]
        for step in steps:
            assert step["arrivals"] == step["served"] + step["failures"]
            assert step["served"] > 0 == step["other"] == step["replayed"]
    assert len(ElementTree.parse(directory / "plot.svg").findall("{*}circle")) == 4


@pytest.mark.long
def test_shed_phones_come_back_until_all_are_served(bench):
    figures = bench("burst --phones 3000 --after 0.1", "--node-options=--max-wait 50ms")
    burst = figures["burst"]
    assert burst["served"] + burst["served_late"] == 3000
    assert burst["retries"] >= burst["shed"] > 0
    assert burst["shed"] == sum(
        count for name, count in figures["admission"].items() if name.startswith("shed."))


@pytest.mark.long
@pytest.mark.parametrize("option", ["", "--sigterm 4"])
def test_viewers_return_at_the_other_nodes(bench, option):
    figures = bench(f"kill --phones 100 --rate 50 {option}")
    assert figures["joined"] == 100 <= figures["departures"]
    assert figures["replica_changes"] > 0
    assert figures["requests"]["other"] == 0
    if option:
        assert figures["departed_each_second"][0] < 100


@pytest.mark.long
@pytest.mark.load
@pytest.mark.skipif(os.geteuid() != 0, reason="network namespaces need root")
@pytest.mark.parametrize("fault", ["freeze", "cut"])
def test_a_silent_zones_phones_win_once_at_the_other_nodes(bench, fault):
    figures = bench(f"zone --phones 30 --fault {fault}")
    lost, others = figures["lost_zone"], figures["other_zones"]
    print(figures)
    assert lost["granted"] + others["granted"] == figures["packets_booked"] == 30
    assert lost["dials"] >= lost["phones"] > 0
    assert all(node.startswith("10.98.0.1:") for node in lost["nodes"])


@pytest.mark.long
@pytest.mark.load
def test_every_kind_of_certificate_and_token_has_a_cost(bench):
    figures = bench("costs --joins 300 --grabs 2000 --phones 3000")
    costs = [*figures["join_cpu_us"].values(),
             *(cost for kinds in figures["grab_cpu_us"].values() for cost in kinds.values())]
    assert len(costs) == 11 and min(costs) > 0
    assert figures["shed_without_tls"]["shed"] > 0
