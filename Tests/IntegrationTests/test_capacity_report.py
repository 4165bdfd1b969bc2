"""The report of `downpour simulate capacity`: as JSON, in a terminal and in headless Chromium."""

import json
import re
import signal
import subprocess

import pytest
from playwright.sync_api import sync_playwright

from browsers import chromium
from node import BINARY, ROOT, downpour

RAIN = """  - {name: rain, kind: rain, users: 2000, packets: 2000, amount: 200.00 CNY, slices: 4,
     arrivals: {notification: {uniform: {from: 0ms, to: 200ms}}, reaction: 1ms}}
"""
SALE = """  - {name: mugs, kind: sale, users: 2000, units: 1000, price: 20.00 CNY, slices: 1,
     arrivals: {notification: {uniform: {from: 0ms, to: 1s}}, reaction: 1ms}}
"""
DURABLE = "kind: rain, durability: replicated"
# A TLS handshake for each user makes a small crowd need several nodes.
HANDSHAKES = "entrance: {via: http, connections: each, tls: true}\n"


@pytest.fixture
def simulate(directory):
    def run(extra, *flags, nodes=2, pools=RAIN, link="1ms", name="s.yaml"):
        path = directory / name
        path.write_text(
            f"kind: capacity\nname: show\nnodes: {nodes}\nshards: 256\n"
            f"links: {{client: {link}}}\npools:\n{pools}{extra}\n"
        )
        result = downpour("simulate", "capacity", path, *flags, timeout=300)
        assert result.returncode in (0, 1) and result.stdout, result.stderr
        if "--json" not in flags:
            return result.stdout
        report = json.loads(result.stdout)
        assert result.returncode == (0 if report["holds"] else 1)
        return report

    return run


@pytest.fixture
def calibration(directory):
    """A file with round costs, so that no test depends on the built-in calibration's figures."""
    operations = "granted repeat soldOut forward decode encode receive send sync".split()
    quantiles = [{"part": 1, "ns": 500}]
    path = directory / "round.json"
    path.write_text(json.dumps({
        "name": "<script>alert(1)</script>", "cpu": "<\u0301i>A & B", "cores": 2, "commit": "none",
        "date": "2026-01-02T03:04:05Z",
        "measurements": [
            {"operation": operation, "batch": 1, "samples": 1, "quantiles": quantiles}
            for operation in operations
        ],
    }))
    return path


@pytest.fixture(scope="module")
def tab():
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=chromium())
        yield browser.new_page(viewport={"width": 360, "height": 780})


def test_the_page_opens_with_the_answer_and_fits_a_phone(simulate, directory, tab):
    page = directory / "report.html"
    slo = HANDSHAKES + "slo: {p99: 150ms}"
    report = simulate(slo, "--json", "--html", page, nodes=1)
    assert "CPU" in report["bottleneck"] and "run out of CPU" in report["causes"][0]
    assert [need["losses"] for need in report["plan"]] == [0, 1]
    needed = report["plan"][0]["nodes"]
    assert simulate(slo, "--json", nodes=needed)["holds"]
    assert not simulate(slo, "--json", nodes=needed - 1)["holds"]

    requests = []
    tab.on("request", lambda request: requests.append(request.url))
    tab.goto(page.as_uri())
    assert requests == [page.as_uri()] and tab.locator("script").count() == 0
    advised = report["advice"]["nodes"]
    assert needed * 5 / 3 + 1 <= advised < needed * 5 / 3 + 2
    assert tab.locator(".verdict").inner_text().startswith(f"Deploy {advised} nodes of 1 core: CPU")
    answer = tab.locator(".box").inner_text()
    assert "has 1 node." in answer and "not hold: p99" in answer
    assert tab.locator(".answer").all_inner_texts() == [f"{needed} nodes"]
    assert "lost node delays" in tab.locator(".need").last.inner_text()
    assert f"1 of {advised} nodes lost" in tab.locator(".box").inner_text()
    assert tab.locator(".warning", has_text="built-in").count() == 1
    assert tab.evaluate("document.documentElement.scrollWidth") <= 360

    assert tab.locator("figure").count() == 5
    for figure in tab.locator("figure").all():
        assert figure.locator(".axis").count() == 2 and figure.locator(".legend").inner_text()
    chart = tab.locator("figure", has_text="p99 by number of nodes")
    limit = float(chart.locator(".limit line").get_attribute("y1").rstrip("%"))
    dots = chart.locator("circle").all()
    below = [float(dot.get_attribute("cy").rstrip("%")) >= limit for dot in dots]
    assert below == [trial["holds"] for need in report["plan"] for trial in need["trials"]]
    latency = tab.locator("figure", has_text="Latency by percentile")
    assert latency.locator(".limit").text_content() == "p99 ≤ 150 ms"


def test_names_stay_text_and_a_weak_calibration_is_flagged(simulate, directory, calibration, tab):
    page = directory / "report.html"
    report = simulate("", "--json", "--html", page, "--calibration", calibration, name="<b>.yaml")
    assert "plan" not in report, "a scenario without an SLO needs no plan"
    tab.goto(page.as_uri())
    assert tab.locator("script, b, i, .need").count() == 0
    assumptions = tab.locator("dl").inner_text()
    assert "<script>alert(1)</script>, measured on <\u0301i>A & B, 2026-01-02" in assumptions
    assert "<b>.yaml" in assumptions and "<\u0301" not in page.read_text()
    assert tab.locator(".warning", has_text="no node costs").count() == 1
    assert tab.locator(".warning", has_text="built-in").count() == 0


def test_the_plan_can_be_left_out_of_the_page(simulate, directory):
    page = directory / "report.html"
    assert "plan" not in simulate("slo: {p99: 1s}", "--json", "--html", page, "--no-plan")
    assert "The SLO holds: " in page.read_text() and "Needed with" not in page.read_text()


def test_a_busy_disk_and_a_slow_store_are_no_bottleneck(simulate, calibration):
    extra = "journal: {sync: 20ms}\nstore: {rows: 100}\nslo: {p99: 200ms}"
    flags = ("--calibration", calibration)
    report = simulate(extra, "--json", *flags, nodes=1, pools=SALE)
    uses = {use["resource"].split()[0]: use["value"] for use in report["utilisations"]}
    assert uses["journal"] > 0.3 and uses["store,"] > 1 and report["bottleneck"] == "none"
    text = simulate(extra, *flags, nodes=1, pools=SALE)
    assert text.startswith("The SLO holds: ") and "2,000 users on 1 node\n" in text
    assert "has no phones" in text.splitlines()[0]
    assert "No bottleneck" in text and "The store falls behind" in text
    assert "1,000 of 1,000 units reserved" in text and "packet" not in text


def test_the_search_stops_at_once_if_the_client_link_is_too_slow(simulate):
    report = simulate("slo: {p99: 100ms}", "--json", "--plan", link="80ms")
    assert [need["runs"] for need in report["plan"]] == [1, 0, 0]
    assert not any("nodes" in need for need in report["plan"])
    assert all(part in report["plan"][0]["causes"][0] for part in ("client link", "160 ms"))


def test_without_replicas_no_number_of_nodes_saves_a_lost_slice(simulate):
    # Most of 16 nodes have no slice, so a loss at random would usually do no harm.
    report = simulate("slo: {unserved: 1%}", "--json", "--plan", "--losses", 1, nodes=16)
    intact, lost = report["plan"]
    assert report["holds"] and intact["nodes"] == 1
    assert "nodes" not in lost and "replicas: 2" in lost["causes"][0]
    assert max(trial["nodes"] for trial in lost["trials"]) < 256


def test_errors_during_a_loss_count_against_the_slo_unless_clients_retry(simulate):
    pools = RAIN.replace("packets: 2000", "packets: 1000").replace("slices: 4", "slices: 64")
    extra = "replicas: 2\nlosses: [{nodes: 1, at: 50ms, detected: 5s}]\nslo: {p99: 60s}"
    pools = pools.replace("kind: rain", DURABLE)
    once = "\nentrance: {via: resp, attempts: 1}"
    report = simulate(extra + once, "--json", nodes=8, pools=pools)
    missed = [one["name"] for one in report["objectives"] if not one["holds"]]
    assert missed == ["errors"]
    report = simulate(extra, "--json", nodes=8, pools=pools)
    assert report["holds"] and report["pools"][0]["granted"] == 1000


def test_the_manuals_sweep_runs_on_the_starter_scenario(directory):
    assert downpour("init", directory / "new").returncode == 0
    manual = (ROOT / "Sources/Manual/operating/Capacity.md").read_text()
    flags = manual.split("simulate sweep FILE")[1].split("#")[0].split()
    result = downpour("simulate", "sweep", directory / "new/scenario.yaml", *flags, "--json",
                      "--vary", "show.viewers=500")
    assert result.returncode == 0, result.stderr
    assert [row["holds"] for row in json.loads(result.stdout)] == [True] * 3


def test_the_starter_scenario_sizes_a_cluster_for_an_audience(directory):
    assert downpour("init", directory).returncode == 0
    path = directory / "scenario.yaml"
    path.write_text(path.read_text().replace("max-connections: 100000", "max-connections: 200"))
    result = downpour("simulate", "capacity", path, "--viewers", "1k", "--plan", "--losses", 1)
    assert result.returncode == 1, result.stderr
    advice = result.stdout.split("\n\n")[0]
    assert re.match(r"Deploy \d+ nodes of 1 core: connections decide\.\n", advice), advice
    assert all(f"\n  {name} " in advice for name in ("room's home", "balancers", "database"))
    assert "3 nodes cannot hold its 1,000 phones" in advice
    assert "500 of 500 packets granted" in result.stdout


def test_balancers_are_sized_by_the_limits_of_the_exported_nginx():
    model = (ROOT / "simulator/Capacity/Plan/Equipment.swift").read_text().replace("_", "")
    port, worker = (int(re.search(rf"viewersPer{name} = (\d+)", model)[1])
                    for name in ("Port", "Worker"))
    assert f"max_conns={port};" in (ROOT / "topology/deploy/nginx-nodes.conf").read_text()
    nginx = (ROOT / "topology/deploy/nginx.conf").read_text()
    assert int(re.search(r"worker_connections (\d+)", nginx)[1]) // 2000 == worker // 1000


def test_a_small_gala_loses_a_zone_and_pays_every_winner(directory):
    text = (ROOT / "simulator/scenarios/capacity/gala.yaml").read_text()
    for old, new in [("nodes: 500", "nodes: 30"), ("10M", "40k"), ("5M", "20k"),
                     ("../..", str(ROOT / "simulator"))]:
        text = text.replace(old, new)
    (directory / "gala.yaml").write_text(text)
    result = downpour("simulate", "capacity", directory / "gala.yaml", "--json", "--no-range")
    assert result.returncode == 0, result.stderr
    report = json.loads(result.stdout)
    [run] = report["replications"]
    assert report["pools"][0]["granted"] == 20_000 and run["settlement"]["uncredited"] == 0
    assert run["lossImpact"]["lostNodes"] == 4 and run["lossImpact"]["waitingUsers"] > 1000


@pytest.mark.long
@pytest.mark.load
def test_the_gala_keeps_its_slo_with_the_figures_of_the_manual():
    gala = ROOT / "simulator/scenarios/capacity/gala.yaml"
    result = downpour("simulate", "capacity", gala, "--no-range", timeout=1800)
    assert result.returncode == 0, result.stdout + result.stderr
    section = (ROOT / "Sources/Manual/operating/Capacity.md").read_text().split("## The gala")[1]
    assert section.split("```text\n")[1].split("```")[0] in result.stdout


@pytest.mark.parametrize("nodes", [3, 12])
def test_a_simulated_show_agrees_with_the_recorded_real_one(directory, nodes):
    results = json.loads((ROOT / "bench/results/show-model.json").read_text())
    real = results["shows"][f"{nodes}x1x1000"]
    show = (ROOT / "simulator/scenarios/shows/evening.yaml").read_text()
    (directory / "show.yaml").write_text(show.replace("viewers: 2000", "viewers: 1000"))
    (path := directory / "s.yaml").write_text(
        f"kind: capacity\nname: s\nnodes: {nodes}\nshards: 256\nreplicas: 2\ncpus: 1\n"
        "links: {client: 50us, node: 50us}\nshow: show.yaml\n")
    result = downpour("simulate", "capacity", path, "--json", "--no-range", timeout=300)
    [run] = json.loads(result.stdout)["replications"]
    for name, requests in run["show"]["requests"].items():
        assert requests["count"] == pytest.approx(real["requests"][name], rel=0.3, abs=30), name
    cpu_s = run["cpu"]["loopsSeconds"] + run["cpu"]["storeSeconds"]
    assert cpu_s == pytest.approx(real["all_s"], rel=0.25)


@pytest.mark.long
def test_phones_that_do_not_fit_change_the_exit_code_only_under_a_named_limit(simulate):
    crowd = "rooms: [{name: r, viewers: 1M, events-per-second: 1}]\nslo: {p99: 1m}\n"
    report = simulate(crowd, "--json", "--plan", "--losses", 1)
    assert report["holds"] and report["verdict"].startswith("The phones do not fit: ")
    assert report["advice"]["nodes"] == report["advice"]["forConnections"] == 12
    assert not simulate(crowd + "max-connections: 100k", "--json")["holds"]
    assert re.search(r"\n +2 +0 +501,\d+ +[\d.]+ GB +[\d.]+ kB +[\d.]+ Mbit/s\n", simulate(crowd))


def test_the_starter_scenario_and_the_examples_name_their_limit_on_connections(directory):
    assert downpour("init", directory / "new").returncode == 0
    examples = (ROOT / "simulator/scenarios/capacity").glob("*.yaml")
    for path in [directory / "new/scenario.yaml", *examples]:
        assert re.search(r"(?m)^(max-connections: |kind: room)", path.read_text()), path


def test_an_interrupted_plan_reports_what_it_has(directory):
    path, page = directory / "s.yaml", directory / "report.html"
    # Its search with losses goes on for many seconds.
    pools = RAIN.replace("2000", "100k").replace("200.00", "2000.00").replace("200ms", "4s")
    path.write_text("kind: capacity\nname: s\nnodes: 1\nslo: {p99.5: 500ms}\npools:\n"
                    + pools.replace("slices: 4", "slices: 1024"))
    words = [BINARY, "simulate", "capacity", path, "--plan", "--json", "--no-range", "--html", page]
    with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as plan:
        line = next(line for line in plan.stderr if "1 lost" in line)
        plan.send_signal(signal.SIGINT)
        report = json.loads(plan.communicate(timeout=120)[0])
    assert re.search(r"\d+ % of the plan, about \d+ (s|min) left", line)
    assert plan.returncode == 130 and report["isInterrupted"] and "advice" not in report
    assert report["plan"][0]["nodes"] == 1 and report["plan"][-1]["isUnfinished"]
    assert all(part in page.read_text() for part in ("was interrupted", "advise at least"))


def test_the_page_does_not_overwrite_its_scenario(simulate, directory):
    simulate("")
    path = directory / "s.yaml"
    before = path.read_text()
    assert downpour("simulate", "capacity", path, "--html", path).returncode == 64
    assert path.read_text() == before


def test_a_shed_user_waits_and_the_report_says_so(simulate, calibration):
    # The calibration is of an earlier release, and has no cost for the token.
    extra = "entrance: {via: http, connections: each, connected: true, tokens: EdDSA}\n"
    extra += "max-wait: 20ms\nslo: {p99: 500ms}"
    pools = RAIN.replace("to: 200ms", "to: 10ms")
    report = simulate(extra, "--json", "--calibration", calibration, nodes=1, pools=pools)
    [run] = report["replications"]
    assert run["admission"]["shedRequests"] > 1000 and run["admission"]["signatures"] == 2000
    assert not report["holds"] and run["p50Ms"] > 1000 and run["unserved"] == 0
    assert any("come back seconds later" in cause for cause in report["causes"])
    assert "no cost for EdDSA" in report["warnings"][-1]
    text = simulate(extra, "--calibration", calibration, nodes=1, pools=pools)
    assert f"Nodes shed {run['admission']['shedRequests']:,} requests" in text


def test_a_lost_nodes_phones_return_sooner_with_an_ecdsa_certificate(simulate):
    def herd(certificate):
        extra = f"entrance: {{via: websocket, tls: {certificate}}}\nlosses: [{{nodes: 1, at: 0s}}]"
        return simulate(extra, "--json")["replications"][0]["admission"]

    ecdsa, rsa = herd("ECDSA"), herd("RSA-4096")
    assert 900 < ecdsa["displacedPhones"] == ecdsa["joins"] == rsa["joins"] < 1100
    assert ecdsa["shedDials"] == 0 and ecdsa["joinMaxMs"] < rsa["joinMaxMs"]


def test_the_crowd_comparison_calibrates_from_costs_alone(directory):
    def compare(*documents):
        paths = [directory / f"{index}.json" for index in range(len(documents))]
        for path, document in zip(paths, documents, strict=True):
            path.write_text(json.dumps(document))
        return subprocess.run(
            [ROOT / "bench/capacity", BINARY, "--scratch", directory, "--crowd", *paths],
            capture_output=True, text=True, timeout=120, check=False)

    options = {"token": "es256", "certificate": "rsa2048", "node_options": []}
    costs = {"options": options | {"part": "costs"}, "figures": {
        "join_cpu_us": {"none": 400, "ecdsa": 900, "rsa2048": 2000},
        "grab_cpu_us": {"plain": {"hs256": 20, "es256": 200}}, "shed_without_tls": None}}
    join = {"options": options | {"part": "join"}, "figures": {"herd": {
        "phones": 1000, "joined": 1000, "dials": 1000, "all_joined_s": None, "server_cpu_s": 8,
        "generator": {"all_sent_ms": 10}}}}
    result = compare(costs, join)
    assert result.returncode == 0, result.stderr
    *_, predicted, measured, error, _ = result.stdout.splitlines()[-1].split("|")
    assert 1.9 < float(predicted) < 2.1 and float(measured) == 8 and error.strip() == "-75 %"
    assert "give one file of `crowd costs`" in compare(join).stderr
