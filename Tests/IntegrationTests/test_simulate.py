"""The simulator's subcommands, as a shell sees them: what a trap of the simulated code becomes."""

import json
import subprocess
from pathlib import Path

import pytest

from node import ROOT, downpour

SCENARIOS = Path(ROOT) / "simulator" / "scenarios"


@pytest.fixture(scope="module")
def trapping():
    """A mutant that ends the process, its scenario, and the first seed with which it does."""
    for line in (SCENARIOS / "mutants.txt").read_text().splitlines():
        mutant, scenario, _, oracle = line.split()
        if oracle != "trap":
            continue
        path = SCENARIOS / "faults" / f"{scenario}.yaml"
        result = downpour("simulate", "swarm", path, "--mutant", mutant, "--seeds", "200")
        seed = result.stdout.removeprefix("caught by seed ").split(",")[0]
        assert "trap (crash)" in result.stdout, result.stdout + result.stderr
        return mutant, path, seed
    pytest.fail("no mutant's oracle is trap")


def trap(*arguments):
    """Without a backtrace: that takes 9 s, and a minute where the machine is busy."""
    return downpour("simulate", *arguments, env={"SWIFT_BACKTRACE": "enable=no"})


@pytest.fixture
def bundle(trapping, directory):
    """The bundle that a run of it leaves."""
    mutant, scenario, seed = trapping
    result = trap("run", scenario, "--seed", seed, "--mutant", mutant,
                  "--bundles", directory)
    path = directory / f"{scenario.stem}-{seed}-{mutant}.bundle.json"
    assert result.returncode == 4, result.stdout + result.stderr
    assert f"seed {seed}: trap (crash)" in result.stdout
    assert f"replay: downpour simulate replay {path}" in result.stdout
    assert json.loads(path.read_text())["failure"]["kind"] == "crash"
    return path


def test_a_trap_ends_a_run_with_its_code_and_a_line_to_replay_it(trapping, bundle):
    result = trap("replay", bundle)
    assert result.returncode == 4, result.stdout + result.stderr
    assert f"seed {trapping[2]}: trap (crash)" in result.stdout
    assert f"replay: downpour simulate replay {bundle}" in result.stdout


def test_a_trap_can_be_had_as_json(trapping, directory):
    mutant, scenario, seed = trapping
    result = trap("run", scenario, "--seed", seed, "--mutant", mutant,
                  "--bundles", directory, "--json")
    assert result.returncode == 4
    document = json.loads(result.stdout)
    assert document["seed"] == seed and document["failure"].startswith("trap (crash)")


@pytest.mark.long
def test_a_trap_shrinks_to_a_trap(bundle):
    result = trap("shrink", bundle)
    assert result.returncode == 0, result.stdout + result.stderr
    small = bundle.with_name(bundle.name.replace(".bundle.json", ".small.bundle.json"))
    whole, part = (json.loads(path.read_text()) for path in (bundle, small))
    assert len(part["plan"]["faults"]) <= 10 and len(part["users"]) <= 20
    assert len(part["users"]) < len(whole["users"])
    assert trap("replay", small).returncode == 4


def test_a_swarm_goes_on_after_a_trap_and_says_so(trapping, directory):
    mutant, scenario, seed = trapping
    result = downpour("simulate", "swarm", scenario, "--first", seed, "--seeds", "1",
                      "--mutant", mutant, "--bundles", directory)
    assert result.returncode == 0, result.stdout + result.stderr
    assert f"caught by seed {seed}" in result.stdout and "trap (crash)" in result.stdout


def test_a_run_that_holds_ends_with_0_and_a_replay_of_another_failure_with_1(trapping, bundle):
    mutant, scenario, seed = trapping
    assert downpour("simulate", "run", scenario, "--seed", seed).returncode == 0
    document = json.loads(bundle.read_text())
    document["mutant"] = "none"
    bundle.write_text(json.dumps(document))
    result = downpour("simulate", "replay", bundle)
    assert result.returncode == 1 and "the replay differs from" in result.stdout


@pytest.mark.parametrize("command", ["run", "swarm"])
def test_a_patched_mutant_is_neither_caught_nor_missed_by_an_ordinary_build(command):
    result = downpour("simulate", command, "--mutant", "acksBeforeBackups")
    assert result.returncode == 69 and result.stdout == ""
    assert "cannot play the mutant acksBeforeBackups" in result.stderr


@pytest.mark.parametrize("command", ["replay", "shrink"])
def test_a_bundle_of_a_patched_mutant_is_not_run_without_its_bug(command, bundle):
    document = json.loads(bundle.read_text())
    bundle.write_text(json.dumps(document | {"mutant": "damageCutOff"}))
    result = downpour("simulate", command, bundle)
    assert result.returncode == 69 and "cannot play the mutant damageCutOff" in result.stderr


def test_lists_of_mutants_leave_patched_ones_out_and_keep_their_seeds(directory):
    listed = json.loads(downpour("simulate", "mutants", "--json").stdout)["mutants"]
    playable = {mutant["name"]: mutant["playable"] for mutant in listed}
    assert playable["dedupOff"] and not playable["localShrink"]
    seeds = directory / "seeds.txt"
    seeds.write_text("localShrink replicas 1 liveness\n")
    result = downpour("simulate", "mutants", "--check", seeds)
    assert "are not run" in result.stdout and "localShrink" in result.stdout
    assert f"0 of {sum(playable.values())} mutants are caught" in result.stdout
    result = downpour("simulate", "mutants", "--check", seeds, "--only", "localShrink")
    assert result.returncode == 69
    result = downpour("simulate", "mutants", "--record", seeds, "--only", "dedupOff")
    assert result.returncode == 0, result.stdout + result.stderr
    found, kept = seeds.read_text().splitlines()
    assert found.startswith("dedupOff - ") and kept == "localShrink replicas 1 liveness"


@pytest.mark.parametrize("mutant", ["oversell", "refundTwice", "controlNotJournaled"])
def test_an_ordinary_build_plays_and_catches_a_mutant_of_the_pools(
        mutant: str, directory: Path) -> None:
    result = downpour("simulate", "swarm", "--mutant", mutant, "--seeds", "50", "--jobs", "1",
                      "--bundles", directory)
    assert result.returncode == 0, result.stdout + result.stderr
    assert result.stdout.startswith("caught by seed") and "trap" not in result.stdout


def test_a_mutant_that_is_not_caught_again_keeps_its_recorded_seed(directory):
    seeds = directory / "seeds.txt"
    seeds.write_text("oldLogsShipped replicas 7 books\n")
    result = downpour("simulate", "mutants", "--record", seeds, "--only", "oldLogsShipped",
                      "--seeds", "1")
    assert result.returncode == 1 and "not caught within 1 seeds" in result.stdout
    assert seeds.read_text() == "oldLogsShipped replicas 7 books\n"


def test_the_product_has_no_mutants():
    sources = Path(ROOT) / "Sources"
    files = set(sources.glob("**/*.swift")) - set(sources.glob("downpour/Simulate/*.swift"))
    assert files and not [path for path in files if "mutant" in path.read_text().lower()]


@pytest.mark.long
def test_an_edit_of_a_mutant_that_no_longer_applies_is_reported(directory):
    copy = directory / "copy"
    subprocess.run([Path(ROOT) / "simulator/mutants/patch", copy], check=True)
    # The copy has the edits already, so some of them find nothing to replace.
    result = subprocess.run([copy / "simulator/mutants/patch", "--check"],
                            capture_output=True, text=True)
    assert result.returncode == 1 and "0 times, not once" in result.stderr


LOCAL = Path(ROOT) / "topology" / "examples" / "local-3.yaml"


def test_a_topology_file_is_rehearsed(directory):
    result = downpour("simulate", "run", "--topology", LOCAL, "--seed", "2")
    assert result.returncode == 0, result.stdout + result.stderr
    assert "everything holds" in result.stdout and "moved" not in result.stdout


@pytest.mark.long
def test_a_move_to_another_file_is_rehearsed_under_faults(directory):
    lighter = directory / "lighter.yaml"
    lighter.write_text(LOCAL.read_text().replace("zone: c,", "zone: c, weight: 0.25,"))
    result = downpour("simulate", "run", "--topology", lighter, "--from", LOCAL, "--seed", "2",
                      "--shards-at-once", "2", "--json")
    assert result.returncode == 0, result.stdout + result.stderr
    report = json.loads(result.stdout)
    move = report["move"]
    assert move["shards"] == move["done"] > 0 and move["copies"] > 0
    assert move["tookMs"] >= move["slowestMs"] > 0 and report["faults"]
    plan = json.loads(
        downpour("topology", "plan", lighter, "--from", LOCAL, "--json").stdout)
    assert (move["copies"], move["handOvers"]) == (plan["copies"], plan["handOvers"])
    again = downpour("simulate", "run", "--topology", lighter, "--from", LOCAL, "--seed", "2",
                     "--shards-at-once", "2", "--json")
    assert json.loads(again.stdout)["digest"] == report["digest"]


def test_a_node_that_joins_is_rehearsed(directory):
    grown = directory / "grown.yaml"
    grown.write_text(LOCAL.read_text() + "      - {name: n4, zone: a, host: 127.0.0.4}\n")
    result = downpour("simulate", "run", "--topology", grown, "--from", LOCAL, "--seed", "3",
                      "--json")
    assert result.returncode == 0, result.stdout + result.stderr
    move = json.loads(result.stdout)["move"]
    plan = json.loads(downpour("topology", "plan", grown, "--from", LOCAL, "--json").stdout)
    assert move["shards"] == move["done"] == len(plan["moves"]) > 0
    assert (move["copies"], move["handOvers"]) == (plan["copies"], plan["handOvers"])


@pytest.mark.long
def test_a_scenario_of_ones_own_is_run_on_the_cluster_of_a_file():
    result = downpour("simulate", "run", SCENARIOS / "faults" / "replicas.yaml",
                      "--topology", LOCAL, "--seed", "3")
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.mark.parametrize("change, reason", [
    (("shards: 64", "shards: 4096"), "rehearse a smaller cluster"),
    (("cluster: local", "cluster: other"), "is for cluster other"),
    (("replicas: 2", "replicas: 1\narbiter: none"), "without an arbiter no shard moves"),
    (("shards: 64", "shards: 32"), "64"),
])
def test_what_cannot_be_rehearsed_is_refused(directory, change, reason):
    file = directory / "new.yaml"
    file.write_text(LOCAL.read_text().replace(*change))
    result = downpour("simulate", "run", "--topology", file, "--from", LOCAL)
    assert result.returncode == 65, result.stdout + result.stderr
    assert reason in result.stderr
    assert downpour("simulate", "run", "--from", LOCAL).returncode == 64


def test_files_that_share_few_nodes_are_too_many_for_a_world(directory):
    old, new = directory / "old.yaml", directory / "new.yaml"
    old.write_text(subprocess.run([LOCAL.parent / "five-hundred", "40", "64"],
                                  capture_output=True, text=True, check=True).stdout)
    new.write_text(old.read_text().replace("name: n-", "name: m-"))
    result = downpour("simulate", "run", "--topology", new, "--from", old)
    assert result.returncode == 65 and "80 nodes together" in result.stderr
