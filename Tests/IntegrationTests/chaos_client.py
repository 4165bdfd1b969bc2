"""The client of a show under faults, which retries at any node as the manual says."""

import http.client
import itertools
import random
import threading
import time
from collections.abc import Callable, Sequence
from typing import Any

from chaos_site import PORTS, Site
from resp import Closed, Connection, Failure, encode

BROKEN = (OSError, Closed, http.client.HTTPException)
NOT_APPLIED = ("TRYAGAIN", "FULL", "THROTTLED")
Command = Sequence[object]


class Abandoned(Exception):
    """The test has ended while a request was being retried."""


class Client:
    """Threads share it. Like a balancer, it learns of faults only from failed connections."""

    def __init__(self, site: Site) -> None:
        self.site = site
        self.abandoned = threading.Event()
        self.avoided_until: dict[str, float] = {}
        # By thread: the last error of a request that is being retried.
        self.waiting: dict[int, str] = {}

    def pipeline(self, name: str, commands: Sequence[Command], timeout: float = 30) -> list[Any]:
        """One attempt at one node. Error replies are returned."""
        with Connection(PORTS["resp"], timeout, host=self.site.network.host[name]) as connection:
            connection.send(b"".join(encode(*words) for words in [("HELLO", 3), *commands]))
            connection.read()
            return [connection.read() for _ in commands]

    def insist(self, what: object, attempt: Callable[[str, float], Any]) -> tuple[Any, bool]:
        """Repeats `attempt(node, timeout)` until it has a final reply. Returns that, and whether
        an earlier attempt may have been applied."""
        is_uncertain = False
        for count in itertools.count(1):
            now, members = time.monotonic(), self.site.members
            name = random.choice(
                [one for one in members if self.avoided_until.get(one, 0) < now] or members)
            try:
                reply = attempt(name, min(1 + count, 8))
            except BROKEN as problem:
                self.avoided_until[name] = time.monotonic() + 3
                reply = Failure(f"UNKNOWN {problem!r}")
            if not isinstance(reply, Failure):
                self.waiting.pop(threading.get_ident(), None)
                return reply, is_uncertain
            text = self.waiting[threading.get_ident()] = f"{what} at {name}: {reply.text}"
            assert reply.code in (*NOT_APPLIED, "UNKNOWN"), text
            is_uncertain |= reply.code == "UNKNOWN"
            if self.abandoned.wait(min(0.1 * count, 0.7)):
                break
        raise Abandoned

    def call(self, *words: object) -> Any:
        return self._call(words)[0]

    def call_new(self, *words: object) -> Any:
        """For a request that was never sent before: a rejected attempt must have had no effect."""
        reply, is_uncertain = self._call(words)
        assert is_uncertain or reply[0] != "repeat", f"{words} was rejected, but applied: {reply}"
        return reply

    def _call(self, words: Command) -> tuple[Any, bool]:
        return self.insist(words, lambda name, timeout: self.pipeline(name, [words], timeout)[0])
