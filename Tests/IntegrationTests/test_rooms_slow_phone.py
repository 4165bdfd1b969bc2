"""A phone that reads more slowly than its room chats: direct, and behind both balancers."""

import contextlib
import select
import time

import front
import rooms

TEXT = "红" * 500
MESSAGES, PAUSE_SECONDS = 140, 0.04
# A slow phone reads one message while the room sends this many: less than 128 kbit/s.
SLOWER_BY = 4
# What a link of 128 kbit/s carries in 2 s.
MOST_BYTES_AHEAD = 32_000


def chat_count(phone, room):
    return len(phone.messages(room, "chat"))


def read_chat(phone, room, most):
    """Reads frames that have arrived until they held `most` chat messages; returns how many."""
    before, websocket = chat_count(phone, room), phone.websocket
    while chat_count(phone, room) < before + most and (
            websocket.buffer or select.select([websocket.socket], [], [], 0)[0]):
        phone.read()
    return chat_count(phone, room) - before


def test_a_slow_phone_loses_chat_but_not_the_rain(start_node, directory, join, room):
    host = f"{front.own_network()}.11"
    node = start_node("--http", f"{host}:7600", "--room-sample-rate", 10_000, env=rooms.UNLIMITED)
    topology = directory / "one-node.yaml"
    topology.write_text(
        "version: 1\ncluster: one\nshards: 64\nreplicas: 1\narbiter: none\nregions:\n"
        f"  - name: here\n    nodes:\n      - {{name: n1, zone: a, host: {host}}}\n")
    rooms.command(node, "RAIN.CREATE", room, "AMOUNT", 1000, "COUNT", 10, "KIND", "equal")
    with contextlib.ExitStack() as stack:
        # With a small receive buffer, the unread bytes wait on the server's side of the link.
        slow = {"direct": join(7600, "direct", room, host=host, receive_buffer=4096)}
        fast = [join(7600, "talker", room, host=host)]
        for name in ("nginx", "haproxy"):
            proxy = front.make_proxy(name, directory, None)
            proxy.export(topology)
            stack.callback(proxy.stop)
            proxy.start()
            slow[name] = join(proxy.port, name, room, certificate=proxy.cert, receive_buffer=4096)
            fast.append(join(proxy.port, f"fast-{name}", room, certificate=proxy.cert))

        busy_until = dict.fromkeys(slow, 0)
        for count in range(1, MESSAGES + 1):
            fast[0].say(room, TEXT)
            time.sleep(PAUSE_SECONDS)
            for phone in fast:
                read_chat(phone, room, MESSAGES)
            for name, phone in slow.items():
                if count >= busy_until[name]:
                    busy_until[name] = count + SLOWER_BY * read_chat(phone, room, 1)
        rooms.command(node, "ROOM.ATTACH", room, "RAIN", room)
        for phone in fast:
            phone.await_message(room, "rain", id=room)
            # On a busy machine, these phones are late now and then too.
            assert chat_count(phone, room) > MESSAGES * 3 / 4

        ahead = {}
        for name, phone in slow.items():
            before = chat_count(phone, room)
            phone.await_message(room, "rain", id=room)
            assert phone.rpc("rain.grab", id=room)["amount"] == 100
            ahead[name] = (chat_count(phone, room) - before) * len(TEXT.encode())
        assert max(ahead.values()) <= MOST_BYTES_AHEAD, ahead

        # Chat resumes for a phone that has caught up.
        for phone in slow.values():
            phone.counts(room)
        fast[0].say(room, "again")
        for phone in slow.values():
            phone.await_message(room, "chat", text="again")
            assert chat_count(phone, room) < MESSAGES / 2
            assert phone.unsubscribe_codes(room) == []
