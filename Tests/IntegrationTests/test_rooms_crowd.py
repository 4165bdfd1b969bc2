"""The work that a crowd's equal calls cause in a real cluster."""

from collections.abc import Callable
from typing import Any

import pytest

from rooms import command, metric, wait_for


def total(nodes: Any, name: str) -> float:
    return sum(metric(node, f"downpour_{name}") for node in nodes)


def ask_all(viewers: list[Any], method: str, times: int, **data: str) -> list[Any]:
    """Each viewer sends its calls in one message, so they arrive together."""
    sent = [one.send(*[("rpc", {"method": method, "data": data})] * times) for one in viewers]
    return [one.result(call)["data"] for one, calls in zip(viewers, sent) for call in calls]


def test_a_crowd_shares_queries_for_chat(trio: Any, join: Callable[..., Any], room: str) -> None:
    ann = join(trio[0], f"{room}-ann", room)
    ann.say(room, "hello")
    wait_for(lambda: len(ann.history("room.messages", room=room)), 1, "the stored chat")
    viewers = [join(trio[number % 3], f"{room}-{number}") for number in range(30)]
    before = total(trio, "room_store_queries_total")
    pages = ask_all(viewers, "room.messages", 15, room=room)
    assert [page["messages"][0]["text"] for page in pages] == ["hello"] * 450
    assert 0 < total(trio, "room_store_queries_total") - before <= 2 * len(viewers)


@pytest.mark.parametrize("method", ["gift.list", "gift.top", "room.info"])
def test_equal_reads_share_one(trio: Any, join: Callable[..., Any], room: str, method: str) -> None:
    viewers = [join(trio[number % 3], f"{room}-{number}") for number in range(12)]
    before = total(trio, "reads_shared_total")
    replies = ask_all(viewers, method, 15, room=room)
    assert all({**reply, "now": 0} == {**replies[0], "now": 0} for reply in replies)
    assert total(trio, "reads_shared_total") - before >= len(replies) / 2


def test_a_paced_catalogue_is_never_older_than_its_request(
        solo: Any, join: Callable[..., Any], room: str) -> None:
    viewer = join(solo, f"{room}-ann")
    for price in range(1, 9):
        command(solo, "GIFT.SET", room, "PRICE", price)
        gifts = viewer.rpc("gift.list")["gifts"]
        assert [gift["price"] for gift in gifts if gift["id"] == room] == [price]
