"""Fixed prizes, the list of a rain's largest wins, and their announcement."""

import json

import pytest

import rooms
import tokens
import wallets
from node import downpour, eventually
from rooms import command
from viewer import insisting, refusal


def test_prizes_are_listed_and_announced_with_names(trio, join, room, protobuf):
    command(
        trio[0],
        "RAIN.CREATE",
        room,
        "AMOUNT",
        1000,
        "COUNT",
        6,
        "TIERS",
        "1x500,3x150",
        "SLICES",
        3,
    )
    command(trio[0], "ROOM.ATTACH", room, "RAIN", room)
    watcher = join(trio[0], f"{room}-watcher", room, protobuf=protobuf)
    assert watcher.rpc("rain.top", id=room) == {"top": []}
    wins = {}
    for number, node in enumerate(trio * 2):
        user, info = f"{room}-{number}", {"nick_name": f"安{number}"}
        if number < 3:
            grab = insisting(join(node, user, claims={"info": info}).rpc, "rain.grab", id=room)
        else:
            headers = tokens.bearer(rooms.token(user, info=info))
            grab = node.request("POST", f"/v1/rains/{room}/grab", headers).json()
        wins[user] = {"user": user, "info": info} | {
            key: grab[key] for key in ("amount", "packet", "at")
        }
    rooms.wait_for(
        lambda: {win["user"]: win for win in insisting(watcher.rpc, "rain.top", id=room)["top"]},
        wins,
        "the winners",
    )
    top = command(trio[1], "RAIN.TOP", room, "COUNT", 4)
    assert [win["amount"] for win in top] == [500, 150, 150, 150]
    assert json.loads(top[0]["info"]) == wins[top[0]["user"]]["info"]
    for win in top:
        told = watcher.await_message(room, "win", rain=room, user=win["user"], amount=win["amount"])
        # An announcement does not wait long for the name.
        assert told.get("info") in (wins[win["user"]]["info"], None)
    announced = watcher.messages(room, "win")
    assert len(announced) == 4 and any("info" in told for told in announced)
    assert refusal(watcher.rpc, "rain.top", id=f"{room}-none") == 404


def test_only_those_who_may_win_see_the_winners(trio, join, room):
    command(trio[0], f"RAIN.CREATE {room} AMOUNT 100 COUNT 2 REQUIRE staff ROOM {room}")
    staff = {"tags": ["staff"]}
    insider = join(trio[0], f"{room}-in", room, claims=staff)
    assert insisting(insider.rpc, "rain.grab", id=room)["outcome"] == "granted"
    eventually(lambda: insisting(insider.rpc, "rain.top", id=room)["top"])
    for node in trio:
        untagged, absent = join(node, f"{room}-a", room), join(node, f"{room}-b", claims=staff)
        for outsider in (untagged, absent):
            assert refusal(outsider.rpc, "rain.top", id=room) == 403
        assert len(command(node, "RAIN.TOP", room)) == 1


def test_the_list_follows_a_rain_through_a_restart_and_verify_checks_its_prizes(start_node):
    node = start_node()

    def run(*words):
        result = downpour(*words, "--admin", node.ready["admin"])
        assert result.returncode == 0, result.stdout + result.stderr
        return result.stdout

    run(
        "rain",
        "create",
        "r",
        "--amount",
        "¥5000",
        "--count",
        "600",
        "--slices",
        "4",
        "--tiers",
        "1x¥2025,10x8800",
        "--durability",
        "journal",
    )
    amounts = []
    for first in (0, 200, 400):
        grabs = wallets.retried(node, [["RAIN.GRAB", "r", first + user] for user in range(200)])
        amounts = sorted(amounts + [grab[1] for grab in grabs], reverse=True)
        rooms.wait_for(
            lambda: [win["amount"] for win in command(node, "RAIN.TOP", "r", "COUNT", 100)],
            amounts[:100],
            "the largest wins",
        )
        if first == 0:
            node.stop()
            node.start()
    assert amounts[:11] == [202500] + [8800] * 10 and sum(amounts) == 500_000
    run("rain", "close", "r")
    assert "all 600 amounts" in eventually(lambda: run("rain", "verify", "r"))
    assert run("rain", "top", "r", "--count", "1").split()[1] == "202500"
    run("audit")


@pytest.mark.long
def test_an_erasure_removes_a_winners_name(start_node, join):
    node = start_node("--archive-after", "1s", env=rooms.SIGNED)
    admin = ("--admin", node.ready["admin"])
    command(node, "RAIN.CREATE", "r", "AMOUNT", 7, "COUNT", 1)
    viewer = join(node, "ann", claims={"info": {"name": "Ann"}})
    viewer.rpc("rain.grab", id="r")
    viewer.close()
    eventually(lambda: command(node, "RAIN.TOP", "r")[0]["info"])
    command(node, "RAIN.CLOSE", "r")
    eventually(
        lambda: downpour("user", "erase", "ann", *admin).returncode == 0, timeout=60
    )
    [win] = command(node, "RAIN.TOP", "r")
    assert (win["user"][:7], win["amount"], win["info"]) == ("erased-", 7, None)
    assert wallets.store_rows(node, "SELECT * FROM v1_winner_names") == []
    assert downpour("audit", *admin).returncode == 0
