"""Reads what a node exposes for monitoring."""

import re

from resp import encode

SAMPLE = re.compile(r"(\w+)(?:\{(.*)\})? (\S+)")
DURATION = "downpour_command_duration_seconds"


def scrape(node):
    """Every sample as (name, labels, value)."""
    lines = node.request("GET", "/metrics", listener="admin").body.decode().splitlines()
    found = [SAMPLE.fullmatch(line).groups() for line in lines if not line.startswith("#")]
    return [(name, dict(re.findall(r'(\w+)="([^"]*)"', labels or "")), float(value))
            for name, labels, value in found]


def by_label(node, metric, label, **wanted):
    """The values of a metric by one label, of the series that have the `wanted` labels."""
    return {labels[label]: value for name, labels, value in scrape(node)
            if name == metric and wanted.items() <= labels.items()}


def command_counts(node):
    return by_label(node, DURATION + "_count", "command")


def pipeline(connection, commands):
    """Sends all commands at once, and returns their replies, errors included."""
    connection.send(b"".join(encode(*words) for words in commands))
    return [connection.read() for _ in commands]
