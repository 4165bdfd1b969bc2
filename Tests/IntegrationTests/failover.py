"""Reads what `downpour cluster status` and the metrics say about failover."""

import json
import re

from node import downpour, eventually


def status(node, *options):
    return downpour("cluster", "status", "--admin", node.ready["admin"], *options)


def reading(node):
    return json.loads(status(node, "--json").stdout)["failover"]


def suspended_in_metrics(node):
    text = node.request("GET", "/metrics", listener="admin").body.decode()
    return re.findall(r'^downpour_failover_suspended\{reason="(\w+)"\} 1$', text, re.MULTILINE)


def wait_works(node):
    def works():
        done = status(node)
        assert done.returncode == 0 and "failover works" in done.stdout, done.stdout
        return True
    eventually(works, 60, "a failover that works")


def wait_suspended(node, reason, remedy):
    """Returns the text of the status."""
    def suspended():
        done = status(node)
        assert f"failover is suspended ({reason})" in done.stdout, done.stdout
        assert done.returncode == 1
        assert re.search(f"^  remedy: .*{remedy}", done.stdout, re.MULTILINE), done.stdout
        assert suspended_in_metrics(node) == [reason]
        return done.stdout
    return eventually(suspended, 60, reason)
