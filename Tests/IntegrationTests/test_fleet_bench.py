"""bench/fleet, consumed, sustained, show and headline run with tiny loads. No speed is asserted."""

import json
import os
import re
import subprocess

import pytest

from node import BINARY, ROOT, downpour


@pytest.mark.long
@pytest.mark.load
def test_both_sides_store_every_funded_grab(directory):
    words = "--only stored --rounds 1 --grabs 300 --connections 4 --idle-seconds 1".split()
    result = subprocess.run(
        [ROOT / "bench/fleet", *words, "--scratch", directory], capture_output=True, text=True,
        env={**os.environ, "DOWNPOUR_BINARY": str(BINARY)}, timeout=300)
    assert result.returncode == 0, result.stdout + result.stderr
    rows = [line[:36].strip() for line in result.stdout.splitlines()[1:5]]
    assert rows == [f"{side} funded routed{transport}" for transport in ("", " ws")
                    for side in ("downpour 3x1/256", "peer 3")]


@pytest.mark.long
@pytest.mark.load
def test_both_sides_deliver_every_win_and_payment_once(directory):
    result = subprocess.run(
        [ROOT / "bench/consumed", "--rounds=1", "--seconds=0.1", "--scratch", directory],
        capture_output=True, text=True, env={**os.environ, "DOWNPOUR_BINARY": str(BINARY)},
        timeout=300)
    assert result.returncode == 0, result.stdout + result.stderr
    assert [line.split()[:3] for line in result.stdout.splitlines()[1:]] == [
        [work, nodes, side] for work in ("wins", "orders", "carts") for nodes in "13"
        for side in ("downpour", "peer")]


@pytest.mark.long
@pytest.mark.load
def test_a_return_has_a_cost(directory):
    words = "--only returns --viewers 50".split()
    result = subprocess.run(
        [ROOT / "bench/show", *words, "--binary", BINARY, "--scratch", directory],
        capture_output=True, text=True, timeout=300)
    assert result.returncode == 0, result.stdout + result.stderr
    assert re.findall(r"(?m)^  (\w\D+?) +[1-9]\d* +-?\d+ .* to ", result.stdout) == (
        3 * ["a return", "with a list and reads"])


@pytest.mark.long
@pytest.mark.load
def test_single_calls_have_their_counts_beside_every_peer(directory):
    words = "--only single --only order --calls 100 --orders 30 --nodes 3 --runs 1".split()
    result = subprocess.run(
        [ROOT / "bench/sustained", BINARY, *words, "--scratch", directory, "--json",
         directory / "figures.json"], capture_output=True, text=True, timeout=300)
    assert result.returncode == 0, result.stdout + result.stderr
    figures = json.loads((directory / "figures.json").read_text())
    redis = ["Redis without rows", "Redis with rows"]
    assert {job: list(sides)[1:] for job, sides in figures.items()} == {
        "transfer 3": redis, "gift 3": redis, "reserve 3": redis,
        "order 3": ["stored procedures", "stored procedures with a replica"]}
    for job, (ours, *_, stored_peer) in ((job, sides.values()) for job, sides in figures.items()):
        for count in ("entries", "syncs", "bus_writes", "allocations"):
            assert ours[count] > 0, (job, count)
        assert min(ours["rows"], stored_peer["rows"]) >= 1, job
    # A provider's callback goes to any node.
    assert figures["order 3"][os.path.abspath(BINARY)]["forwards"] > 0


@pytest.mark.long
@pytest.mark.load
def test_the_headline_has_the_rows_of_the_manual(directory):
    def without_figures(text):
        return [re.sub(r"\d[\d,.]*", "0", line) for line in text.splitlines() if line[:1] == "|"]

    result = subprocess.run(
        [ROOT / "bench/headline", "--quick", "--scratch", directory], capture_output=True,
        text=True, env={**os.environ, "DOWNPOUR_BINARY": str(BINARY)}, timeout=300)
    assert result.returncode == 0, result.stdout + result.stderr
    assert f"Downpour {downpour('--version').stdout.strip()}," in result.stdout
    page = (ROOT / "Sources/Manual/reference/Measurements.md").read_text()
    section = page.partition("## Against Redis")[2].partition("\n## ")[0]
    single = "| single calls |" + page.partition("| single calls |")[2].partition("\n\n")[0]
    assert without_figures(result.stdout) == without_figures(section) + without_figures(single)
