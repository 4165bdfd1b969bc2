"""A room whose gifts give it a beat loses no chat, no gift and no money."""

import itertools

import pytest

from node import eventually
from rooms import command, metric, wait_for
from viewer import Refused
from wallets import await_balances, fund, retried

pytest_plugins = ["wallet_fixtures"]


@pytest.mark.long
def test_a_crowded_room_counts_every_gift_and_becomes_quiet_again(bank, room, join):
    command(bank[0], "GIFT.SET rose PRICE 10")
    command(bank[0], "ROOM.OPEN", room, "HOST", f"{room}-host")
    users = [f"{room}-{number}" for number in range(50)]
    fund(bank[0], 10**6, *(f"user:{user}" for user in users))
    ann, bob, eve = (join(node, user, room) for node, user in zip(bank, users))
    home = next(node for node in bank if metric(node, "downpour_rooms"))
    keys = itertools.count()

    def storm():
        retried(bank[0], [f"GIFT.SEND {room} {user} rose 1 {next(keys)}" for user in users * 40])
        return metric(home, "downpour_room_beat_seconds", room) > 0

    eventually(storm, 60, "a beat")
    for text in "123":
        storm()
        ann.say(room, text)
        reply = bob.rpc("gift.send", room=room, gift="rose", price=10, count=1, key=str(next(keys)))
        assert reply["outcome"] == "sent"
    command(bank[0], "ROOM.BAN", room, users[2])
    with pytest.raises(Refused, match="banned"):
        eve.rpc("gift.send", room=room, gift="rose", price=10, count=1, key="late")

    sent = next(keys)
    bob.await_chat(room, 3)
    assert [one["text"] for one in bob.messages(room, "chat")] == ["1", "2", "3"]
    ann.until(lambda: sum(one["count"] for event in ann.messages(room, "gifts")
                          for one in [*event["gifts"], event["others"]]) == sent)
    await_balances(bank[0], {f"user:{room}-host": 5 * sent})
    assert sum(fen for _, fen in command(bank[1], "GIFT.TOP", room, "COUNT", 100)) == 10 * sent
    wait_for(lambda: metric(home, "downpour_room_beat_seconds", room), 0, "the end of the beat")
