"""MULTI, EXEC and DISCARD, and the order in which a connection's commands take effect."""

import socket

import pytest
import redis

from resp import Failure, encode

QUEUE_LIMIT = 65_536


def pipeline(connection, *lines):
    """Sends the commands in one write and returns their replies."""
    connection.send(b"".join(encode(*line.split()) for line in lines))
    return [connection.read() for _ in lines]


def brief(reply):
    """An error's code, an outcome, or the reply itself."""
    if isinstance(reply, Failure):
        return reply.code
    return reply[0] if isinstance(reply, list) and reply else reply


def granted(connection, rain):
    return connection.mapping(f"RAIN.INFO {rain}")["granted"]


@pytest.fixture
def rain(resp, name):
    resp.call(f"RAIN.CREATE {name} AMOUNT 1000 COUNT 10")
    return name


def test_nothing_is_applied_before_exec(shared, resp, rain):
    replies = pipeline(resp, "MULTI", f"RAIN.GRAB {rain} 1", f"RAIN.GRAB {rain} ann")
    assert replies == ["OK", "QUEUED", "QUEUED"]
    with shared.resp() as other:
        assert granted(other, rain) == 0
    results, after = pipeline(resp, "EXEC", f"RAIN.GRAB {rain} 1")
    assert [brief(one) for one in results] == ["granted", "granted"]
    assert after == ["repeat", *results[0][1:]]


@pytest.mark.parametrize("ending", ["DISCARD", "RESET"])
def test_a_dropped_queue_applies_nothing(resp, rain, ending):
    replies = pipeline(resp, "MULTI", f"RAIN.CLOSE {rain}", ending, "EXEC", f"RAIN.GRAB {rain} 1")
    assert replies[3] == Failure("ERR EXEC without MULTI")
    assert brief(replies[4]) == "granted"


def test_quit_drops_the_queue(shared, resp, rain):
    with shared.resp() as other:
        assert pipeline(other, "MULTI", f"RAIN.CLOSE {rain}", "QUIT") == ["OK", "QUEUED", "OK"]
        assert other.closed_by_peer()
    assert resp.mapping(f"RAIN.INFO {rain}")["state"] == "open"


@pytest.mark.parametrize(
    "bad", ["SET a b", "RAIN.GRAB x", "ROOM.INFO", "CLIENT NOPE", "CLIENT ID 1", "WATCH a"]
)
def test_a_command_that_cannot_be_queued_aborts_all(resp, rain, bad):
    replies = pipeline(resp, "MULTI", f"RAIN.GRAB {rain} 1", bad, f"RAIN.GRAB {rain} 2", "EXEC")
    assert [brief(one) for one in replies] == ["OK", "QUEUED", "ERR", "QUEUED", "EXECABORT"]
    assert granted(resp, rain) == 0
    assert pipeline(resp, "MULTI", "EXEC") == ["OK", []]


def test_errors_at_run_time_are_elements_of_the_reply(resp, rain):
    lines = [f"RAIN.GRAB {rain}-no 1", "STOCK.RESERVE s 1 0 q", f"RAIN.GRAB {rain} 1", "PING"]
    results = pipeline(resp, "MULTI", *lines, "EXEC")[-1]
    assert [brief(one) for one in results] == ["NORAIN", "BADARG", "granted", "PONG"]


def test_misplaced_commands_get_the_errors_of_redis(resp):
    assert pipeline(resp, "DISCARD", "MULTI", "MULTI", "PING", "EXEC", "UNWATCH") == [
        Failure("ERR DISCARD without MULTI"), "OK", Failure("ERR MULTI calls can not be nested"),
        "QUEUED", ["PONG"], "OK",
    ]
    with pytest.raises(Failure, match="ERR WATCH is not supported"):
        resp.call("WATCH a")


def test_inline_commands_and_hello_are_queued(resp):
    resp.send(b'MULTI\r\nECHO "a b"\r\nHELLO 3\r\nEXEC\r\nMULTI\r\nECHO ""\r\nEXEC\r\n')
    replies = [resp.read() for _ in range(7)]
    assert replies[3][0] == "a b" and replies[3][1]["proto"] == 3
    assert replies[6] == [""]


@pytest.mark.parametrize("count", [QUEUE_LIMIT, QUEUE_LIMIT + 1])
def test_the_queue_has_a_limit_of_commands(resp, name, count):
    resp.call(f"RAIN.CREATE {name} AMOUNT 10000000 COUNT 100000 DURABILITY memory")
    resp.call("MULTI")
    for start in range(0, count, 1024):
        users = range(start, min(count, start + 1024))
        last = pipeline(resp, *(f"RAIN.GRAB {name} {user}" for user in users))[-1]
    [results] = pipeline(resp, "EXEC")
    if count > QUEUE_LIMIT:
        assert "at most 65536 commands" in last.text and results.code == "EXECABORT"
        assert granted(resp, name) == 0
    else:
        assert [brief(one) for one in results] == ["granted"] * count


def test_the_queue_has_a_limit_of_bytes_and_exec_may_reply_as_much(resp):
    text = "x" * 60_000
    resp.call("MULTI")
    assert {resp.call("ECHO", text) for _ in range(139)} == {"QUEUED"}
    assert resp.call("EXEC") == [text] * 139
    replies = pipeline(resp, "MULTI", *[f"ECHO {text}"] * 140, "EXEC")
    assert "8 MiB" in replies[-2].text and replies[-1].code == "EXECABORT"


def test_roles_and_rates_apply_to_queued_commands(start_node):
    node = start_node(
        env={"DOWNPOUR_RESP_USERS": "web:w-secret:app", "DOWNPOUR_RESP_RATE": "1:3"}
    )
    with node.resp() as web:
        replies = pipeline(web, "MULTI", "AUTH web w-secret", "MULTI", "RAIN.CLOSE r", "EXEC")
        assert [brief(one) for one in replies] == ["NOAUTH", "OK", "OK", "NOPERM", "EXECABORT"]
        assert "role operator" in replies[3].text and "'web' has app" in replies[3].text
        results = pipeline(web, "MULTI", *["RAIN.GRAB r 1"] * 50, "EXEC")[-1]
        assert (brief(results[0]), brief(results[-1])) == ("NORAIN", "THROTTLED")
        assert pipeline(web, "MULTI", "RAIN.GRAB r 1", "DISCARD") == ["OK", "QUEUED", "OK"]


@pytest.mark.long
@pytest.mark.parametrize("queued", [False, True], ids=["pipeline", "transaction"])
def test_commands_take_effect_in_order_on_a_cluster(trio, room, queued):
    for turn in range(12):
        pool = f"{room}-{turn}"
        steps = [
            (f"RAIN.CREATE {pool} AMOUNT 10000 COUNT 100 SLICES 4", "OK"),
            *((f"RAIN.GRAB {pool} {user}", "granted") for user in range(4)),
            (f"RAIN.PAUSE {pool}", "OK"),
            *((f"RAIN.GRAB {pool} u{user}", "paused") for user in range(4)),
            (f"RAIN.RESUME {pool}", "OK"),
            (f"RAIN.PAUSE {pool}", "OK"),
            (f"RAIN.RESUME {pool}", "OK"),
            (f"RAIN.CLAIMS {pool} 7", []),
            (f"RAIN.GRAB {pool} 7 request", "granted"),
            (f"ROOM.PUBLISH {pool} - 1", "published"),
            (f"ROOM.ATTACH {pool} RAIN {pool}", "OK"),
            (f"RAIN.CLOSE {pool}", "OK"),
            *((f"RAIN.GRAB {pool} {user}", "closed") for user in range(10, 14)),
            (f"STOCK.CREATE {pool} UNITS 1", "OK"),
            (f"STOCK.RESERVE {pool} 1 1 q", "reserved"),
            (f"STOCK.REFILL {pool} 1 q", "OK"),
            (f"STOCK.RESERVE {pool} 2 1 q", "reserved"),
        ]
        lines = [line for line, _ in steps]
        with trio[turn % 3].resp() as connection:
            if queued:
                replies = pipeline(connection, "MULTI", *lines, "EXEC")[-1]
            else:
                replies = pipeline(connection, *lines)
            assert list(zip(lines, map(brief, replies), strict=True)) == steps
            replies = pipeline(
                connection, f"STOCK.RESERVE {pool} 3 1 q", f"ORDER.CANCEL {replies[-1][1]}",
                f"STOCK.RESERVE {pool} 4 1 q",
            )
            assert [brief(one) for one in replies] == ["soldout", "cancelled", "reserved"]


def test_waiting_commands_still_run_after_the_client_ends_its_output(trio, room):
    lines = [
        f"RAIN.CREATE {room} AMOUNT 100 COUNT 10", "MULTI", f"RAIN.GRAB {room} 1",
        f"RAIN.CLOSE {room}", "EXEC", f"RAIN.GRAB {room} 2",
    ]
    with trio[0].resp() as connection:
        connection.send("".join(f"{line}\r\n" for line in lines).encode())
        connection.socket.shutdown(socket.SHUT_WR)
        replies = [connection.read() for _ in lines]
        assert [brief(one) for one in replies[4]] == ["granted", "OK"]
        assert brief(replies[5]) == "closed"
        assert connection.closed_by_peer()


@pytest.mark.parametrize("protocol", [2, 3])
def test_the_default_pipeline_of_redis_py(shared, rain, protocol):
    with redis.Redis("127.0.0.1", shared.port("resp"), protocol=protocol) as client:
        batch = client.pipeline()
        batch.execute_command("RAIN.GRAB", rain, 1).execute_command("RAIN.GRAB", rain, 2)
        assert [reply[0] for reply in batch.execute()] == [b"granted", b"granted"]
        batch.execute_command("RAIN.GRAB", rain, 3).set("key", "value")
        with pytest.raises(redis.ResponseError, match="unknown command 'SET'"):
            batch.execute()
        assert client.execute_command("RAIN.CLAIMS", rain, 3) == []
