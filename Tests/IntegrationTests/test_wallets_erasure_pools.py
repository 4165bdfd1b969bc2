"""One erasure is enough for a user of closed pools."""

import json

from coordination import store_rows
from node import downpour
from rooms import command

USER = "ann-of-closed-pools"


def test_an_erasure_archives_the_users_closed_pools(start_node):
    # An erasure waits for checkpoints. By default, a node looks for such work only every 10 s.
    node = start_node(env={"DOWNPOUR_CHECKPOINT_INTERVAL": "2s"})
    rains = {"small": "AMOUNT 100 COUNT 2", "large": "AMOUNT 9000 COUNT 900 SLICES 8"}
    for rain, terms in rains.items():
        command(node, f"RAIN.CREATE {rain} {terms}")
        assert command(node, "RAIN.GRAB", rain, USER)[0] == "granted"
        command(node, "RAIN.CLOSE", rain)
    orders = {}
    for sku, user in ("tea", USER), ("cups", "bo"):
        command(node, f"STOCK.CREATE {sku} UNITS 8 PRICE 5 SLICES 2")
        orders[sku] = command(node, f"STOCK.RESERVE {sku} {user} 1 r")[1]
        assert command(node, "ORDER.PAY", orders[sku], "p") == ["paid"]
        command(node, "STOCK.CLOSE", sku)

    result = downpour("user", "erase", USER, "--json", "--admin", node.ready["admin"], timeout=300)
    assert result.returncode == 0, result.stderr
    erased = json.loads(result.stdout)
    assert erased["pools"] == []
    assert command(node, "ORDER.INFO", orders["tea"])["user"] == erased["pseudonym"]
    # The pool of another user keeps its time.
    assert store_rows(node, "SELECT count(*) FROM retired_rains") == [(3,)]
    for table, in store_rows(node, "SELECT name FROM sqlite_master WHERE type = 'table'"):
        assert USER not in str(store_rows(node, f"SELECT * FROM {table}")), table
    assert downpour("audit", "--admin", node.ready["admin"]).returncode == 0
