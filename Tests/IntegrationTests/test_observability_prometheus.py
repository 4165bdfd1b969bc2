"""The files in topology/deploy/monitoring, with promtool and with a real Prometheus."""

import json
import re
import shutil
import urllib.parse
import urllib.request

import yaml

import rooms
import wallets
from cluster import free_ports
from coordination import pipeline
from node import ROOT, eventually
from observed import Collector
from room_fixtures import start_cluster
from servers import Redis, Server, program

FOLDER = ROOT / "topology/deploy/monitoring"
GROUPS = yaml.safe_load((FOLDER / "alerts.yaml").read_text())["groups"]
RULES = GROUPS[0]["rules"]  # Those about the nodes.
DASHBOARD = json.loads((FOLDER / "dashboard.json").read_text())


class Prometheus(Server):
    """Runs the example's configuration with other targets and shorter intervals."""

    def __init__(self, directory, targets):
        self.directory, self.port = directory, free_ports(1)[0]
        directory.mkdir()
        config = yaml.safe_load((FOLDER / "prometheus.yaml").read_text())
        config["global"] = {"scrape_interval": "1s", "evaluation_interval": "1s"}
        (directory / "prometheus-nodes.yaml").write_text(yaml.safe_dump([{"targets": targets}]))
        (directory / "prometheus.yaml").write_text(yaml.safe_dump(config))
        shutil.copy(FOLDER / "alerts.yaml", directory)
        self.launch(
            program("prometheus"), f"--config.file={directory}/prometheus.yaml",
            f"--storage.tsdb.path={directory}/data", f"--web.listen-address=127.0.0.1:{self.port}")

    def get(self, path, **parameters):
        url = f"http://127.0.0.1:{self.port}/api/v1/{path}?{urllib.parse.urlencode(parameters)}"
        with urllib.request.urlopen(url, timeout=10) as reply:
            return json.load(reply)["data"]


def queries():
    """Those of the dashboard with its variables filled in, and those of the rules without their
    thresholds, so that healthy nodes give them series."""
    found = []
    for rule in RULES:
        found.append(re.fullmatch(r"(.*) (?:>|==) [\d.]+", rule["expr"], re.DOTALL)[1])
    for variable in DASHBOARD["templating"]["list"][1:]:
        found.append(re.fullmatch(r"label_values\((.*), \w+\)", variable["query"])[1])
    found += [one["expr"] for panel in DASHBOARD["panels"] for one in panel.get("targets", [])]
    return [query.replace("$job", "downpour").replace("$instance", ".*")
            .replace("$__rate_interval", "1m") for query in found]


def test_each_alert_passes_its_test_and_has_advice_in_the_manual(run_tool):
    run_tool("promtool", "check", "config", FOLDER / "prometheus.yaml")
    run_tool("promtool", "check", "rules", FOLDER / "alerts.yaml")
    files = sorted(FOLDER.glob("*.test.yaml"))
    run_tool("promtool", "test", "rules", *files, timeout=300)
    tests = [test for file in files for test in yaml.safe_load(file.read_text())["tests"]]
    page = (ROOT / "Sources/Manual/operating/MonitoringChinese.md").read_text()
    names = [rule["alert"] for group in GROUPS for rule in group["rules"]]
    assert sorted(test["name"] for test in tests) == sorted(names)
    assert sorted(re.findall(r"`(Downpour\w+)`", page)) == sorted(names)


def test_alerts_with_short_ranges_fire_with_one_scrape_a_minute(run_tool, directory):
    names = re.compile("Downpour(SlowReplies|Shedding|SheddingChat|DiskSlow|MemoryFull)")
    tests = [test for test in yaml.safe_load((FOLDER / "alerts.test.yaml").read_text())["tests"]
             if names.fullmatch(test["name"])]
    assert len(tests) == 5
    for test in tests:
        firing = next(check for check in test["alert_rule_test"] if check["exp_alerts"])
        test.update(interval="1m", alert_rule_test=[{**firing, "eval_time": "570s"}])
    file = directory / "minutely.yaml"
    file.write_text(yaml.safe_dump({
        "rule_files": [str(FOLDER / "alerts.yaml")], "evaluation_interval": "15s", "tests": tests}))
    run_tool("promtool", "test", "rules", file, timeout=300)


def test_each_alert_and_each_problem_links_to_a_section_of_the_manual(shared):
    metrics = eventually(lambda: re.findall(
        r'^downpour_problem\{problem="(\w+)".*section="([\w-]+)"',
        shared.request("GET", "/metrics", listener="admin").body.decode(), re.MULTILINE))
    chinese = (ROOT / "Sources/Node/EdgeAdmin/Console/Page/verdict-chinese.js").read_text()
    assert re.findall(r"^  (\w+): \[", chinese, re.MULTILINE) == [kind for kind, _ in metrics]
    links = {rule["annotations"]["runbook_url"].replace("{{ $labels.section }}", section)
             for group in GROUPS for rule in group["rules"] for _, section in metrics}
    for link in map(urllib.parse.urlsplit, links):
        page = (ROOT / "Sources/Manual" / link.path[1:]).with_suffix(".md").read_text()
        headings = re.findall(r"^#+ (.*)", page.lower(), re.MULTILINE)
        anchors = [re.sub(r"[^\w -]", "", one).replace(" ", "-") for one in headings]
        assert link.fragment in ["", *anchors] and "Monitoring" not in link.path, link


def test_every_query_returns_series_from_a_real_cluster(request, directory, make_node, join):
    redis = Redis(directory / "redis", free_ports(1)[0]).start()
    request.addfinalizer(redis.kill)
    with Collector() as collector:
        cluster = start_cluster(directory, make_node, cores=1, env={
            "DOWNPOUR_REDIS_URL": redis.url, "DOWNPOUR_OTLP_ENDPOINT": collector.url,
            "DOWNPOUR_PAYMENT_PROVIDERS": json.dumps({"demo": {"format": "demo"}}),
            "DOWNPOUR_WEBHOOKS": f"shop {collector.url}/hook {wallets.SECRET}"})
        nodes = list(cluster.nodes.values())
        prometheus = Prometheus(directory / "prometheus", [node.ready["admin"] for node in nodes])
        request.addfinalizer(prometheus.kill)
        rooms.command(nodes[0], "RAIN.CREATE", "r", "AMOUNT", 900, "COUNT", 90, "SLICES", 6)
        pipeline(nodes[0], [f"RAIN.GRAB r {user}" for user in range(30)])
        join(nodes[1], "ann", "lobby").say("lobby", "hello")
        wallets.fund(nodes[2], 500, "user:ann")
        eventually(lambda: rooms.command(nodes[0], "EVENTS.SET", "shipping") in (0, 1))
        unanswered = queries()

        def all_return_series():
            unanswered[:] = [one for one in unanswered
                             if not prometheus.get("query", query=one)["result"]]
            assert not unanswered
            return True
        eventually(all_return_series, 30)

        def value(query):
            series = prometheus.get("query", query=query)["result"]
            return [float(one["value"][1]) for one in series]
        # Forwarded grabs and the copies on backups must not count twice.
        rooms.wait_for(lambda: [
            value('sum(downpour_pool_requests_total{pool="r"})'),
            value('sum(downpour_pool_units{pool="r",state="granted"})'),
            value('sum(downpour_pool_units{pool="r",state="available"})'),
            value('sum(downpour_command_duration_seconds_count{command="rain.grab"})')],
            [[30], [30], [60], [30]], "the sums over all nodes")
        loaded = prometheus.get("rules")["groups"][0]["rules"]
        assert [(rule["health"], rule["state"] == "firing") for rule in loaded] == [
            ("ok", False)] * len(RULES)
