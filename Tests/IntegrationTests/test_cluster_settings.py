"""Status names the settings in which nodes differ."""

import json

import pytest
from cluster import Cluster
from node import downpour, eventually
from releases import FORMER


def test_status_names_each_difference_until_it_is_gone(directory, make_node):
    cluster = Cluster(directory, make_node, cores=1, shards=4)
    first, second, odd = cluster.names
    node = cluster.nodes[odd]
    usual = dict(node.env)
    node.env |= {"DOWNPOUR_EXTRA_EVENTS": "rain.claimed"}
    cluster.start()

    def status(*options):
        admin = cluster.nodes[first].ready["admin"]
        return downpour("cluster", "status", "--admin", admin, *options).stdout

    def metrics(name):
        return cluster.nodes[name].request("GET", "/metrics", listener="admin").body.decode()

    def checksums(name):
        return {line for line in metrics(name).splitlines() if "setting_checksum{" in line}

    def restart(**settings):
        node.stop()
        node.env = usual | settings
        node.start()
        cluster.wait_linked()

    text = status()
    assert f"DOWNPOUR_EXTRA_EVENTS: none on {first}, {second}; rain.claimed on {odd}." in text

    restart(DOWNPOUR_STRICT_REVOCATIONS="false", DOWNPOUR_ROOM_VIEWER_BYTES="off",
            DOWNPOUR_SIDELINE_SLOW_NODES="no", DOWNPOUR_WALLET_RETENTION="48h")
    findings = json.loads(status("--json"))["settingFindings"]
    assert [finding.split(". ")[0] for finding in findings] == [
        f"note: nodes differ in DOWNPOUR_{name}: {common} on {first}, {second}; {own} on {odd}"
        for name, common, own in [
            ("ROOM_VIEWER_BYTES", "2800", "off"), ("SIDELINE_SLOW_NODES", "true", "false"),
            ("STRICT_REVOCATIONS", "true", "false"), ("WALLET_RETENTION", "1d", "2d")]]
    assert len(checksums(odd) - checksums(first)) == 4

    # Other spellings of the same values are no difference.
    restart(DOWNPOUR_ROOM_VIEWER_BYTES="2800", DOWNPOUR_SIDELINE_SLOW_NODES="on",
            DOWNPOUR_WALLET_RETENTION="1440m", DOWNPOUR_ROOM_SAMPLE_RATE="100:100",
            DOWNPOUR_ROOM_QUEUE_BYTES="256KiB")
    assert checksums(odd) == checksums(first)
    assert "differ" not in status()


CHOICES = ["OPEN_RED_PACKETS", "ROOM_VIEWER_BYTES", "SIDELINE_SLOW_NODES", "ACCEPT_SWITCHOVER",
           "STRICT_REVOCATIONS"]


@pytest.mark.parametrize(("given", "values"), [
    ([], ["100", "2800", "true", "true", "true"]),
    (["off", "4KiB", "no", "false", "0"], ["off", "4096", "false", "false", "false"])])
def test_each_choice_has_the_safe_default_and_can_be_changed(start_node, given, values):
    env = {"DOWNPOUR_" + name: value for name, value in zip(CHOICES, given, strict=False)}
    status = start_node(env=env).request("GET", "/v1/status", listener="admin").json()
    found = {each["variable"]: each["value"] for each in status["sharedSettings"]}
    assert [found["DOWNPOUR_" + name] for name in CHOICES] == values


def test_the_variables_that_an_earlier_release_wrote_only_cause_warnings(start_node):
    node = start_node(env={"DOWNPOUR_STRICT": "0.8", "DOWNPOUR_STRICT_CRON": "false",
                           "DOWNPOUR_PROTOCOL": "24"})
    for text in ("DOWNPOUR_STRICT is not a setting", "DOWNPOUR_STRICT_CRON is not a setting",
                 f"--protocol 24 counts as {FORMER}"):
        eventually(lambda text=text: text in node.log(), what=text)


def test_a_removed_flag_or_key_is_an_error(directory):
    assert downpour("node", "--strict", "--check-config").returncode == 64
    config = directory / "node.yaml"
    config.write_text("strict-wallets: true\n")
    done = downpour("node", "--config", config, "--check-config")
    assert done.returncode == 78 and "unknown setting strict-wallets" in done.stderr
