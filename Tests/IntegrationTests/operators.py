"""How the tests call operators' subcommands: the one place that knows their options."""

import json

from node import downpour


def admin_url(node):
    return f"http://127.0.0.1:{node.port('admin')}"


def operate(node, *words, env=None, check=True):
    """An operators' subcommand against a running node, for example `rain show ID`."""
    result = downpour(*words, "--admin", admin_url(node), env=env)
    if check:
        assert result.returncode == 0, f"{words}: {result.returncode}: {result.stderr}"
    return result


def operate_json(node, *words, **rest):
    return json.loads(operate(node, *words, "--json", **rest).stdout)


def audit(node, *options):
    """`downpour audit` over a node's data directory; the node may be running or not."""
    return downpour("audit", "--data", node.data, *options, timeout=120)


def demo(*options):
    """A small one; its report as JSON."""
    result = downpour("demo", "--users", 20000, "--packets", 10000, "--amount", 1000000,
                      "--units", 100, "--json", *options, timeout=120)
    assert result.returncode == 0, result.stdout[-2000:] + result.stderr[-2000:]
    report = json.loads(result.stdout)
    assert report["holds"] and all(report["checks"].values())
    assert sum(one["grants"] for one in report["shares"]) == report["granted"]
    assert sum(one["fen"] for one in report["shares"]) == report["fen"]
    assert report["audit"]["claims"] == report["granted"]
    contest = report["contest"]
    assert [sum(contest[sale].values()) for sale in ("firstCome", "draw")] == [50, 50]
    # With 60 of 660 entries, 25 wins have a chance far below one in a billion.
    assert contest["draw"]["script"] < 25
    wallets = report["wallets"]
    assert (wallets["credited"], wallets["paidFen"]) == (report["granted"], report["fen"])
    assert wallets["paidFen"] + wallets["returnedFen"] == 1000000
    return report
