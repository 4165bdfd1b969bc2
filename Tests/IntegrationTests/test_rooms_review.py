"""Chat goes to the operator's content service, before or after its delivery."""

import json
import signal
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from types import SimpleNamespace

import pytest
from standardwebhooks import Webhook

import rooms
from node import downpour, eventually
from sinks import make_secret
from viewer import refusal


@pytest.fixture
def service():
    """Checks signatures and refuses the text "spam". `faults` are its next replies instead."""
    secret, state = make_secret(), SimpleNamespace(batches=[], faults=[], delay=0)

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            body = self.rfile.read(int(self.headers["Content-Length"]))
            messages = Webhook(secret).verify(body, dict(self.headers))["messages"]
            state.batches.append(messages)
            verdict = {"refused": [one["key"] for one in messages if one["text"] == "spam"]}
            status, reply = state.faults.pop(0) if state.faults else (200, verdict)
            time.sleep(state.delay)
            self.send_response(status)
            self.send_header("Content-Length", str(len(json.dumps(reply))))
            self.end_headers()
            self.wfile.write(json.dumps(reply).encode())

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        state.env = {**rooms.UNLIMITED, "DOWNPOUR_CHAT_REVIEW_SECRET": secret,
                     "DOWNPOUR_CHAT_REVIEW_URL": f"http://127.0.0.1:{server.server_port}/t0ken",
                     "DOWNPOUR_CHAT_REVIEW_TIMEOUT": "3s"}
        yield state
        server.shutdown()


def test_before_delivery_only_what_passed_is_shown(start_node, join, service):
    node = start_node("--chat-review", "before", "--chat-review-fallback", "reject",
                      env=service.env)
    ann, bob = join(node, "ann", "a"), join(node, "bob", "a")
    assert refusal(ann.say, "a", "spam") == 1003
    service.faults += [(500, {"refused": []}), (200, {"error": "quota"}), (200, {"refused": [0]})]
    assert [refusal(ann.say, "a", "unchecked") for _ in range(3)] == [100] * 3
    ann.send(*[("publish", {"channel": "room:a", "data": {"text": "fine"}})] * 20)
    assert [one["text"] for one in bob.await_chat("a", 20)] == ["fine"] * 20
    assert max(map(len, service.batches)) > 1
    assert [rooms.metric(node, "downpour_room_reviews_total", verdict)
            for verdict in ("passed", "refused", "missing")] == [20, 1, 3]
    eventually(lambda: "gave no verdict" in node.log(), what="the warning")
    assert "t0ken" not in node.log()


def test_after_delivery_a_refusal_deletes_also_after_an_outage(start_node, join, service):
    service.faults.append((503, {}))
    ann = join(start_node(env=service.env), "ann", "a")
    for text in ("spam", "fine"):
        ann.say("a", text)
    spam, fine = ann.await_chat("a", 2)
    assert ann.await_message("a", "delete")["id"] == spam["id"]
    assert ann.history("room.messages", room="a") == [fine]


@pytest.mark.parametrize("mode", ["before", "after"])
def test_a_service_that_is_always_too_slow_still_deletes(start_node, join, service, mode):
    service.delay, service.env["DOWNPOUR_CHAT_REVIEW_TIMEOUT"] = 0.4, "100ms"
    node = start_node("--chat-review", mode, "--chat-review-fallback", "deliver", env=service.env)
    ann = join(node, "ann", "a")
    ann.say("a", "spam")
    assert ann.await_chat("a", 1)[0]["id"] == ann.await_message("a", "delete")["id"]


def test_hidden_spam_leaves_the_history_without_an_event(start_node, join, service):
    node = start_node("--room-sample-rate", "1:5", env=service.env)
    ann, bob = join(node, "ann", "a"), join(node, "bob", "a")
    ann.send(*[("publish", {"channel": "room:a", "data": {"text": "spam"}})] * 60)

    def deleted(viewer):
        return {id for one in viewer.messages("a", "delete") for id in one.get("ids", [one["id"]])}

    ann.until(lambda: len(deleted(ann)) == 60)
    eventually(lambda: bob.history("room.messages", room="a") == [], what="an empty history")
    bob.until(lambda: deleted(bob) >= {one["id"] for one in bob.await_chat("a", 5)})
    assert len(bob.events("a")) < len(deleted(bob)) == len(bob.messages("a", "chat")) < 60


@pytest.mark.parametrize("mode", ["before", "after"])
def test_a_refused_direct_message_reaches_no_inbox(start_node, join, service, mode):
    node = start_node("--chat-review", mode, "--chat-review-fallback", "reject", env=service.env)
    ann = join(node, "ann")
    assert refusal(ann.rpc, "dm.send", to="bob", text="spam") == 403
    service.faults.append((500, {}))
    assert refusal(ann.rpc, "dm.send", to="bob", text="unchecked") == 503
    assert ann.rpc("dm.send", to="bob", text="fine", extra=[1])["outcome"] == "sent"
    [sent] = service.batches[-1]
    assert sent == {"key": sent["key"], "user": "ann", "to": "bob", "text": "fine", "extra": [1]}
    assert rooms.command(node, "USER.INFO bob")["unacknowledged"] == 1


def test_a_replaced_secret_signs_the_next_request(start_node, join, service, directory):
    known, file = service.env.pop("DOWNPOUR_CHAT_REVIEW_SECRET"), directory / "review-secret"
    file.write_text(make_secret())
    node = start_node("--chat-review", "before", "--chat-review-fallback", "reject",
                      env={**service.env, "DOWNPOUR_CHAT_REVIEW_SECRET_FILE": str(file)})
    file.write_text(known)
    node.signal(signal.SIGHUP)
    eventually(lambda: "replaced a secret" in node.log(), what="the new secret")
    assert refusal(join(node, "ann", "a").say, "a", "spam") == 1003


@pytest.mark.parametrize("flags, missing, complaint", [
    (["--chat-review", "before"], "URL", "needs DOWNPOUR_CHAT_REVIEW_URL"),
    (["--chat-review", "before"], "", "needs --chat-review-fallback"),
    ([], "SECRET", "needs DOWNPOUR_CHAT_REVIEW_SECRET"),
    (["--chat-review-fallback", "drop"], "", "expected deliver or reject"),
    (["--chat-review", "before", "--chat-review-timeout", "5s"], "", "100ms to 3s"),
])
def test_settings_that_would_not_review_are_rejected(service, flags, missing, complaint):
    service.env.pop(f"DOWNPOUR_CHAT_REVIEW_{missing}", None)
    result = downpour("node", "--check-config", *flags, env=service.env)
    assert result.returncode == 78 and complaint in result.stderr and "t0ken" not in result.stderr
