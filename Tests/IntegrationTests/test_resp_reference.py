"""What the node says about its commands: COMMAND DOCS, the manual's tables, and error texts."""

import os
import pty
import select
import shutil
import subprocess

import pytest

from node import ROOT, downpour
from resp import Failure, encode

PAGE = ROOT / "Sources/Manual/reference/Commands.md"


def test_the_manual_has_the_tables_that_the_program_generates(directory):
    copy = shutil.copy(PAGE, directory)
    examples = directory / "examples.txt"
    examples.write_text(PAGE.with_name(examples.name).read_text())
    result = downpour("manual-commands", "--update", copy)
    assert result.returncode == 0, result.stderr
    advice = "edit the CommandSpec or examples.txt, then run Sources/regenerate"
    assert PAGE.read_text() == (directory / PAGE.name).read_text(), advice
    printed = downpour("manual-commands").stdout.splitlines()
    assert any(line.startswith("`RAIN.GRAB id user") for line in printed)
    assert set(printed) <= set(PAGE.read_text().splitlines())

    examples.write_text(examples.read_text().replace("## RAIN.GRAB\n", "## RAIN.SNATCH\n"))
    result = downpour("manual-commands", "--update", copy)
    assert result.returncode == 65 and "RAIN.GRAB, RAIN.SNATCH" in result.stderr


def test_the_manual_has_the_event_types_of_the_program(directory):
    page = PAGE.with_name("Store.md")
    copy = shutil.copy(page, directory)
    assert downpour("manual-commands", "--events", "--update", copy).returncode == 0
    assert page.read_text() == (directory / page.name).read_text(), "run Sources/regenerate"
    assert "| `rain.closed` | A rain has closed. | rain | text: `rain` |" in page.read_text()


def test_the_manual_has_the_table_of_methods_that_the_program_generates(directory):
    page = PAGE.with_name("WebSocket.md")
    copy = shutil.copy(page, directory)
    assert downpour("manual-commands", "--methods", "--update", copy).returncode == 0
    advice = f"edit the MethodSpec, then run: downpour manual-commands --methods --update {page}"
    assert page.read_text() == (directory / page.name).read_text(), advice
    assert "| `room.mute` | `room`, `user`, `seconds`" in page.read_text()


@pytest.mark.parametrize("options", [[], ["-3"]], ids=["resp2", "resp3"])
def test_redis_cli_hints_at_the_arguments(shared, directory, options):
    ours, theirs = pty.openpty()
    command = ["redis-cli", "-h", "127.0.0.1", "-p", str(shared.port("resp")), *options]
    environment = {"PATH": os.environ["PATH"], "TERM": "xterm", "HOME": str(directory)}
    subprocess.run(["stty", "cols", "400"], stdin=theirs, check=True)
    process = subprocess.Popen(command, stdin=theirs, stdout=theirs, stderr=theirs, env=environment)

    def expect(text):
        screen = b""
        while text not in screen:
            assert select.select([ours], [], [], 10)[0], screen
            screen += os.read(ours, 4096)

    try:
        expect(b"> ")
        os.write(ours, b"RAIN.CREATE ")
        expect(b"id AMOUNT fen COUNT n [KIND SPREAD|LUCK|EQUAL] [MIN fen]")
    finally:
        process.kill()
        process.wait()
        os.close(ours)
        os.close(theirs)


def test_the_documented_arguments_agree_with_the_arity_and_the_parsers(shared):
    with shared.resp() as connection:
        connection.call("HELLO 3")
        docs = connection.call("COMMAND DOCS")
        arities = {row[0]: row[1] for row in connection.call("COMMAND")}
        assert docs.keys() == arities.keys() == set(connection.call("COMMAND LIST"))
        connection.call("STOCK.CREATE documented-order UNITS 1")
        order = connection.call("STOCK.RESERVE documented-order 1 1 q")[1]
        tried = 0
        for command, entry in docs.items():
            if entry["group"] not in ("rain", "stock", "order"):
                continue
            words, options = [command], []
            for argument in entry["arguments"]:
                value = order if argument["name"] == "order" else "1"
                spelled = [argument["token"], value] if "token" in argument else [value]
                if "optional" not in argument.get("flags", []):
                    words += spelled
                elif "token" in argument:
                    options.append(spelled)
            # ALTER needs one of its options.
            assert abs(arities[command]) == len(words) + 2 * command.endswith(".alter"), command
            if not command.startswith("order.") and len(words) > 1:
                words[1] = "documented"
            for option in options:
                connection.send(encode(*words, *option))
                reply = connection.read()
                assert not (isinstance(reply, Failure) and reply.code == "ERR"), (option, reply)
                tried += 1
        assert tried > 30


ERRORS = {
    "RAIN.GRAB absent 1": "NORAIN rain 'absent' does not exist; check the id",
    "RAIN.GRAB absent ann": "NORAIN rain 'absent' does not exist",
    "RAIN.CLOSE gone": "NORAIN rain 'gone' does not exist",
    "STOCK.RESERVE absent 1 1 q": "NOSTOCK SKU 'absent' does not exist",
    "ORDER.INFO 00000000000zz": "NOORDER order '00000000000zz' does not exist",
    "ORDER.INFO 123": "BADARG '123' is not an order id",
    "RAIN.INFO a/b": "BADARG 'a/b' is not an id",
    "RAIN.CREATE r AMOUNT 9 COUNT 3 FOO 1": "ERR syntax error: RAIN.CREATE has no option 'FOO'",
    "RAIN.CREATE r AMOUNT 9 COUNT 3 HOLD 1": "ERR syntax error: RAIN.CREATE has no option 'HOLD'",
    "RAIN.CREATE r AMOUNT 9 COUNT 3 count 3": "ERR syntax error: COUNT is given twice",
    "RAIN.CREATE r AMOUNT 9 COUNT 3 LIMIT": "ERR syntax error: LIMIT needs a value",
    "RAIN.CREATE r AMOUNT 9 COUNT 3 KIND big": "BADARG KIND is spread, luck or equal, not 'big'",
    "RAIN.RESOLVE r q keep": "BADARG the last argument must be RELEASE or RETURN, not 'keep'",
    "CLIENT KILL x": "ERR unknown subcommand 'KILL'; CLIENT supports SETNAME, GETNAME",
}


def test_errors_name_the_object_and_the_value(resp):
    resp.send(b"".join(encode(*line.split()) for line in ERRORS))
    for line, start in ERRORS.items():
        assert resp.read().text.startswith(start), line


def test_an_existing_pool_is_named_with_the_value_that_differs(resp, name):
    resp.call(f"RAIN.CREATE {name} AMOUNT 100 COUNT 10")
    with pytest.raises(Failure, match=f"EXISTS rain '{name}' already exists with COUNT 10; use"):
        resp.call(f"RAIN.CREATE {name} AMOUNT 100 COUNT 5")


@pytest.mark.long
def test_each_error_of_a_long_pipeline_names_its_own_rain(trio, room):
    rains = [f"{room}-{number // 2}" for number in range(6000)]
    with trio[0].resp() as connection:
        connection.send(b"".join(encode("RAIN.GRAB", rain, 1) for rain in rains))
        assert [connection.read().text.split("'")[1] for _ in rains] == rains
