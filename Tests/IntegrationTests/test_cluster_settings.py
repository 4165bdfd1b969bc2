"""Status names the strict level, and the settings in which nodes differ."""

import json

from cluster import Cluster
from node import downpour


def test_status_names_the_level_and_each_difference_until_it_is_gone(directory, make_node):
    cluster = Cluster(directory, make_node, cores=1, shards=4, env={"DOWNPOUR_STRICT": "0.5"})
    first, second, odd = cluster.names
    node = cluster.nodes[odd]
    usual = dict(node.env)
    node.env |= {"DOWNPOUR_STRICT": "true", "DOWNPOUR_EXTRA_EVENTS": "rain.claimed"}
    cluster.start()

    def status(*options):
        admin = cluster.nodes[first].ready["admin"]
        return downpour("cluster", "status", "--admin", admin, *options).stdout

    def restart(**settings):
        node.stop()
        node.env = usual | settings
        node.start()
        cluster.wait_linked()

    text = status()
    assert "strict level: true\n  rules of level 0.4 are off, so: the creator of a draw" in text
    assert f"DOWNPOUR_STRICT: 0.5 on {first}, {second}; true on {odd}." in text
    assert f"DOWNPOUR_EXTRA_EVENTS: none on {first}, {second}; rain.claimed on {odd}." in text
    assert "DOWNPOUR_STRICT is true, and rules of level 0.5 are off" in node.log()
    assert "DOWNPOUR_STRICT" not in cluster.nodes[first].log()

    restart(DOWNPOUR_STRICT_CRON="false")
    (finding,) = json.loads(status("--json"))["settingFindings"]
    assert f"cronWeekdays on {odd}" in finding
    metrics = node.request("GET", "/metrics", listener="admin").body
    assert b'settings_info{strict="0.5",overrides="strict-cron",extra_events=""} 1' in metrics

    restart()
    text = status()
    assert "strict level: 0.5, with all rules" in text and "differ" not in text
