"""Banned words are masked or refused before fan-out, and their list is reread on SIGHUP."""

import signal

import pytest

import rooms
from node import downpour, eventually
from room_fixtures import shared_nodes, show_logs
from viewer import refusal

WORDS = "\ufeffscam\r\n\r\n# a comment\r\nass\r\n赌博\r\n+反赌博\r\n"


@pytest.fixture(scope="module")
def _masking():
    with shared_nodes() as (directory, make):
        file = directory / "words.txt"
        filler = "".join(f"filler{number}word\n" for number in range(100_000 - 4))
        file.write_bytes((WORDS + filler).encode())
        yield make("--banned-words", file, env=rooms.UNLIMITED).start(timeout=90)


@pytest.fixture
def masking(_masking, request):
    """A node with a list of 100,000 entries."""
    show_logs(request, [_masking])
    return _masking


@pytest.mark.parametrize("typed, shown", [
    ("What a SCAM, Ann!", "What a ****, Ann!"),
    ("ｓｃａｍ 来了", "**** 来了"),
    ("𝐬𝐜𝐚𝐦", "****"),
    ("不要賭博啊", "不要**啊"),
    ("an assessment of class", "an assessment of class"),
    ("反赌博宣传", "反赌博宣传"),
    ("a comment", "a comment"),
    ("see filler99990word", "see ***************"),
], ids=["case", "full-width", "styled", "traditional", "whole-words", "allowed", "comment", "last"])
def test_a_banned_word_is_masked_and_the_rest_is_kept(masking, join, room, typed, shown):
    ann, bob = join(masking, f"{room}-ann", room), join(masking, f"{room}-bob", room, protobuf=True)
    ann.say(room, typed)
    assert [viewer.await_chat(room, 1)[0]["text"] for viewer in (ann, bob)] == [shown, shown]


@pytest.mark.parametrize("word", ["s.c.a.m", "sc\u200bam", "赌 博"])
def test_separators_do_not_hide_a_word(masking, join, room, word):
    viewer = join(masking, f"{room}-ann", room)
    viewer.say(room, f"it is {word} here")
    text = viewer.await_chat(room, 1)[0]["text"]
    assert text.startswith("it is *") and text.endswith("* here")
    assert not any(character.isalpha() for character in text[6:-5])


def test_direct_messages_are_masked_and_events_are_not(masking, join, room):
    viewer = join(masking, f"{room}-ann", room)
    viewer.rpc("dm.send", to=f"{room}-ann", text="a scam", key="k")
    assert viewer.await_inbox(1)[0]["text"] == "a ****"
    rooms.publish(masking, room, {"text": "a scam"})
    assert viewer.await_events(room, 1)[0][1] == {"text": "a scam"}


def test_refusal_and_a_list_that_is_reread(start_node, directory, join, room):
    file = directory / "words.txt"
    file.write_text("scam\n")
    node = start_node("--banned-words", file, "--banned-words-action", "refuse",
                      env=rooms.UNLIMITED)
    # Several, so that both event loops have one.
    viewers = [join(node, f"viewer-{number}", room) for number in range(4)]
    assert [refusal(viewer.say, room, "a scam") for viewer in viewers] == [1001] * 4
    viewers[0].say(room, "a fraud")
    assert viewers[1].await_chat(room, 1)[0]["text"] == "a fraud"
    file.write_text("fraud\n")
    node.signal(signal.SIGHUP)
    for viewer in viewers:
        assert eventually(lambda one=viewer: refusal(one.say, room, "a fraud")) == 1001
        viewer.say(room, "a scam")
    # A list that is missing, empty or on one line is reported, and the last one stays in force.
    for spoil in (file.unlink, file.touch, lambda: file.write_text("spam scam ham\n")):
        logged = len(node.log())
        spoil()
        node.signal(signal.SIGHUP)
        eventually(lambda start=logged: str(file) in node.log()[start:], what="a line in the log")
        assert refusal(viewers[0].say, room, "a fraud") == 1001


def test_a_missing_list_is_a_configuration_error(directory):
    result = downpour("node", "--check-config", "--banned-words", directory / "none.txt")
    assert result.returncode == 78 and "none.txt" in result.stderr
