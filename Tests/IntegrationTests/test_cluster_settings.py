"""Status names the strict level, and the settings in which nodes differ."""

import json

import pytest
from cluster import Cluster
from node import downpour


def test_status_names_the_level_and_each_difference_until_it_is_gone(directory, make_node):
    cluster = Cluster(directory, make_node, cores=1, shards=4, env={"DOWNPOUR_STRICT": "0.8"})
    first, second, odd = cluster.names
    node = cluster.nodes[odd]
    usual = dict(node.env)
    node.env |= {"DOWNPOUR_STRICT": "true", "DOWNPOUR_EXTRA_EVENTS": "rain.claimed"}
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
    assert "strict level: true\n  rules of level 0.4 are off, so: the creator of a draw" in text
    assert f"DOWNPOUR_STRICT: 0.8 on {first}, {second}; true on {odd}." in text
    assert f"DOWNPOUR_EXTRA_EVENTS: none on {first}, {second}; rain.claimed on {odd}." in text
    assert "DOWNPOUR_STRICT is true, and rules of level 0.8 are off" in node.log()
    assert "DOWNPOUR_STRICT" not in cluster.nodes[first].log()

    restart(DOWNPOUR_STRICT_CRON="false", DOWNPOUR_ROOM_VIEWER_BYTES="off",
            DOWNPOUR_SIDELINE_SLOW_NODES="no", DOWNPOUR_WALLET_RETENTION="48h")
    findings = json.loads(status("--json"))["settingFindings"]
    assert [finding.split(". ")[0] for finding in findings] == [
        f"warning: nodes differ in DOWNPOUR_{name}: {common} on {first}, {second}; {own} on {odd}"
        for name, common, own in [
            ("ROOM_VIEWER_BYTES", "2800", "off"), ("SIDELINE_SLOW_NODES", "true", "false"),
            ("STRICT_CRON", "true", "false"), ("WALLET_RETENTION", "1d", "2d")]]
    assert 'settings_info{strict="0.8",overrides="strict-cron",extra_events=""} 1' in metrics(odd)
    assert len(checksums(odd) - checksums(first)) == 4

    # Other spellings of the same values are no difference.
    restart(DOWNPOUR_ROOM_VIEWER_BYTES="2800", DOWNPOUR_SIDELINE_SLOW_NODES="on",
            DOWNPOUR_WALLET_RETENTION="1440m", DOWNPOUR_ROOM_SAMPLE_RATE="100:100",
            DOWNPOUR_ROOM_QUEUE_BYTES="256KiB")
    assert checksums(odd) == checksums(first)
    text = status()
    assert "strict level: 0.8, with all rules" in text and "differ" not in text


@pytest.mark.parametrize(("env", "level", "values", "missing"), [
    ({"DOWNPOUR_STRICT": "0.7"}, "0.7", ["100", "2800", "true", "true"], set()),
    ({"DOWNPOUR_STRICT": "0.7", "DOWNPOUR_OPEN_RED_PACKETS": "off",
      "DOWNPOUR_ROOM_VIEWER_BYTES": "4KiB", "DOWNPOUR_ACCEPT_SWITCHOVER": "false"},
     "0.7", ["off", "4096", "true", "false"], {"openRedPackets", "switchovers"}),
    ({"DOWNPOUR_STRICT": "0.6", "DOWNPOUR_OPEN_RED_PACKETS": "5"},
     "0.5", ["5", "off", "false", "false"], {"viewerBytes", "slowNodes", "switchovers"})])
def test_the_level_gives_each_setting_that_is_absent(start_node, env, level, values, missing):
    status = json.loads(start_node(env=env).request("GET", "/v1/status", listener="admin").body)
    found = {each["variable"]: each["value"] for each in status["sharedSettings"]}
    assert status["strict"] == level
    assert values == [found["DOWNPOUR_" + name] for name in (
        "OPEN_RED_PACKETS", "ROOM_VIEWER_BYTES", "SIDELINE_SLOW_NODES", "ACCEPT_SWITCHOVER")]
    assert missing == {rule["name"] for rule in status["missingRules"]} & {
        "openRedPackets", "viewerBytes", "slowNodes", "switchovers"}
