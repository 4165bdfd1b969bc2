"""A rain that is sold out closes by itself."""

import rooms
import wallets
from node import downpour, eventually
from rooms import command
from test_retired import metric
from viewer import insisting


def test_a_sold_out_rain_settles_and_stays_sold_out_for_grabs_and_rooms(start_node, join):
    node = start_node("--archive-after", "1s", env=rooms.UNLIMITED)
    creations = {"one": [], "two": ["SLICES", 2]}
    viewer = join(node, "ann", "hall")
    for rain, options in creations.items():
        command(node, "RAIN.CREATE", rain, "AMOUNT", 400, "COUNT", 4, *options)
        command(node, "ROOM.ATTACH", "hall", "RAIN", rain)
        assert {command(node, "RAIN.GRAB", rain, user)[0] for user in range(4)} == {"granted"}
    eventually(lambda: metric([node], "downpour_archived_slices_total") == 3, 90, "the archive")
    # The room asks too, so a few queries may fall into this time.
    queries = metric([node], "downpour_archive_questions_total")
    losers = [(rain, f"u{user}") for rain in creations for user in range(50)]
    assert {command(node, "RAIN.GRAB", *loser)[0] for loser in losers} == {"soldout"}
    assert metric([node], "downpour_archive_questions_total") < queries + 10
    assert len(wallets.store_rows(node, "SELECT 1 FROM outbox WHERE type = 'rain.settled'")) == 2
    for rain, options in creations.items():
        assert command(node, "RAIN.GRAB", rain, 0)[0] == "repeat"
        info = command(node, "RAIN.INFO", rain)
        assert (info["state"], info["sold_out"]) == ("closed", 1)
        again = wallets.attempt(node, "RAIN.CREATE", rain, "AMOUNT", 400, "COUNT", 4, *options)
        assert again.code == "EXISTS"
    shown = insisting(viewer.rpc, "room.info", room="hall")["pools"]
    assert [pool["state"] for pool in shown] == ["soldout"] * 2
    eventually(lambda: downpour("audit", "--admin", node.ready["admin"]).returncode == 0)
