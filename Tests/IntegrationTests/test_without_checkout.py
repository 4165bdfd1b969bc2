"""What works with the executable alone: `init`, the calibration, and audits of a cluster."""

import json
import shlex
import stat
import subprocess

from cluster import NAMES, Cluster, free_block
from node import BINARY, ROOT, _become_node, clean_environment, downpour, eventually
from servers import wait_for_lag
from test_due_refunds import SMALL_SEGMENTS


def test_the_commands_that_init_prints_run_a_cluster(directory):
    home = directory / "it's here"
    made = downpour("init", home, "--port", free_block(30), "--json")
    assert made.returncode == 0, made.stderr
    assert stat.S_IMODE((home / "secrets.env").stat().st_mode) == 0o600
    enter, secrets, *rest = json.loads(made.stdout)["next"]
    start = f'downpour() {{ exec {shlex.quote(str(BINARY))} "$@"; }}; {enter}; {secrets}; '
    nodes = [
        subprocess.Popen(
            ["bash", "-c", start + line.removesuffix("&")],
            cwd=directory,
            env=clean_environment(SMALL_SEGMENTS),
            preexec_fn=_become_node,
        )
        for line in rest
        if line.endswith("&")
    ]

    def run(line):
        return subprocess.run(
            ["bash", "-c", start + line],
            cwd=directory,
            env=clean_environment(),
            capture_output=True,
            text=True,
            timeout=120,
            check=False,
        )

    try:
        simulate, wait, load, audit = rest[len(nodes) :]
        assert len(nodes) == 3 and run(simulate + " --viewers 500").returncode == 0
        eventually(lambda: run(wait.removeprefix("until ").split(";")[0]).returncode == 0, 60)
        # Its latencies depend on the machine.
        loaded = run(load + " --viewers 200 --json")
        assert loaded.returncode in (0, 1), loaded
        report = json.loads(loaded.stdout)
        assert all(check["holds"] for check in report["checks"]), report
        assert "--play-money" in report["differences"][0] and "gift.send" not in report["requests"]
        eventually(lambda: json.loads(run(audit + " --json").stdout)["claims"] == 100)
        assert "journals of 3 of 3 nodes" in run(audit).stdout and run(audit).returncode == 0
    finally:
        for node in nodes:
            node.kill()
            node.wait()


def test_init_changes_no_file_and_draws_new_secrets(directory):
    one, other = directory / "one", directory / "other"
    assert downpour("init", one).returncode == 0
    (one / "scenario.yaml").write_text("mine")
    before = {path: path.read_bytes() for path in one.iterdir()}
    again = downpour("init", one, "--nodes", 1)
    assert (
        again.returncode == 0 and "kept secrets.env" in again.stdout and "--name n3" in again.stdout
    )
    assert {path: path.read_bytes() for path in one.iterdir()} == before
    assert downpour("init", other, "--nodes", 1).returncode == 0
    settings = [
        {line for line in (home / "secrets.env").read_text().splitlines() if line[:1] == "D"}
        for home in (one, other)
    ]
    assert len(settings[0] - settings[1]) == 9
    assert not settings[0] & settings[1]
    assert downpour("init", one / "scenario.yaml").returncode == 78
    assert downpour("init", directory / "none", "--nodes", 0).returncode == 64


def test_the_examples_and_the_calibration_are_in_the_program(directory):
    assert downpour("init", directory, "--examples").returncode == 0
    examples = directory / "examples"
    written = [path.relative_to(examples) for path in examples.rglob("*") if path.is_file()]
    assert all((examples / path).read_bytes() == (ROOT / path).read_bytes() for path in written)
    for pattern in ("topology/examples/*.yaml", "simulator/scenarios/capacity/*"):
        assert {path.relative_to(ROOT) for path in ROOT.glob(pattern)} <= set(written)

    scenario = directory / "scenario.yaml"
    built_in = downpour("simulate", "capacity", scenario, "--viewers", 500, "--json")
    scenario.write_text(
        scenario.read_text() + "calibration: examples/simulator/calibration/default.json\n"
    )
    named = downpour("simulate", "capacity", scenario, "--viewers", 500, "--json")
    assert built_in.returncode == 0 and json.loads(built_in.stdout) == json.loads(named.stdout)


def rain_and_audit(cluster):
    with cluster.nodes["n1"].resp() as resp:
        resp.call("RAIN.CREATE rain AMOUNT 10000 COUNT 1000 SLICES 12")
        for user in range(60):
            assert resp.call("RAIN.GRAB", "rain", user)[0] == "granted"
    wait_for_lag(cluster.nodes.values())

    def audit(*options):
        return downpour("audit", "--admin", cluster.nodes["n1"].ready["admin"], *options)

    complete = audit("--json")
    report = json.loads(complete.stdout)
    assert complete.returncode == 0 and report["clean"] is True, complete
    assert (report["claims"], report["nodes"], report["missingNodes"]) == (60, cluster.names, [])
    cluster.nodes["n2"].kill()
    short = audit()
    assert short.returncode == 69 and "n2 is missing" in short.stdout, short
    report = json.loads(audit("--json").stdout)
    assert (report["clean"], report["missingNodes"]) == (False, ["n2"])


def test_audit_finds_nodes_that_have_stores_of_their_own(directory, make_node):
    rain_and_audit(Cluster(directory, make_node, shards=16, env=SMALL_SEGMENTS).start())


def test_apply_waits_for_a_new_node_and_audit_finds_it(directory, make_node):
    cluster = Cluster(
        directory, make_node, replicas=2, shards=16, env=SMALL_SEGMENTS, spare=["n4"]
    ).start()
    cluster.wait_settled()
    command = [
        BINARY,
        "topology",
        "apply",
        cluster.file_of([*NAMES, "n4"]),
        "--admin",
        cluster.nodes["n1"].ready["admin"],
        "--join-timeout",
        "60",
    ]
    with subprocess.Popen(
        command,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        env=clean_environment(),
        preexec_fn=_become_node,
    ) as apply:
        assert "for n4 to join" in apply.stderr.readline()
        cluster.add("n4")
        out, errors = apply.communicate(timeout=90)
    assert apply.returncode == 0 and "where they should be" in out, errors
    rain_and_audit(cluster)
