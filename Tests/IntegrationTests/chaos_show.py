"""Runs the acts of a show side by side, and lets the test wait while it watches them."""

import threading
import time
from collections import Counter
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from random import Random
from typing import Any

from chaos_acts import Acts
from chaos_client import BROKEN, Client
from chaos_ledger import ROOMS, USERS, Ledger
from chaos_site import PATIENCE_SECONDS, Site

# The acts keep their pace for this long after a change, and otherwise rest between turns. If they
# did not, a slow machine would get a longer show to check, and so become slower still.
LIVELY_SECONDS, REST_SECONDS = 4, 12


class NotYet(AssertionError):
    """A condition does not hold, but still may."""


def expect(condition: object, problem: object) -> None:
    if not condition:
        raise NotYet(problem)


class Show:
    def __init__(self, site: Site, seed: int) -> None:
        self.site, self.seed = site, seed
        self.client, self.ledger = Client(site), Ledger()
        self.acts = Acts(self.client, self.ledger)
        self.threads = ThreadPoolExecutor(16)
        self.playing: dict[str, Future] = {}
        # How often each act has been played to its end.
        self.turns: Counter[str] = Counter()
        self.ending = threading.Event()
        self.lively_until = 0.0

    def begin(self) -> None:
        acts = self.acts
        self.complete("the preparations", acts.prepare)
        for act in (acts.rain, acts.draw, acts.sale, acts.gifts, acts.chat, acts.announcement,
                    acts.winners_ask_again, acts.consumer):
            self.playing[act.__name__] = self.threads.submit(self._repeat, act)
        self.wait("a turn of each act", self.progress())

    def end(self) -> None:
        """Afterwards every request has had its final reply, so the ledger is complete."""
        self.ending.set()
        self.wait("the last turns", lambda: expect(
            all(act.done() for act in self.playing.values()), self.playing))
        self.complete("the last chat", lambda: {self.acts.say(room, USERS[0]) for room in ROOMS})

    def close(self) -> None:
        self.ending.set()
        self.client.abandoned.set()
        self.threads.shutdown()

    def enliven(self) -> None:
        self.lively_until = time.monotonic() + LIVELY_SECONDS

    def progress(self) -> Callable[[], None]:
        """A check that each act has ended the turn that it is playing now."""
        before = self.turns.copy()
        self.enliven()

        def check() -> None:
            stalled = [name for name in self.playing if self.turns[name] == before[name]]
            expect(not stalled, f"{stalled} have stalled")
        return check

    def complete(self, what: str, work: Callable[[], Any]) -> Any:
        """The result of work that would otherwise retry for ever."""
        future = self.threads.submit(work)
        self.wait(what, lambda: expect(future.done(), "no result"), pause=0.05)
        return future.result()

    def wait(self, what: str, check: Callable[[], Any], pause: float = 0.3) -> Any:
        """Repeats a check until it passes. A failed act or node ends the wait at once."""
        began = time.monotonic()
        while True:
            try:
                result = check()
                if (seconds := time.monotonic() - began) > 5:
                    self.site.note(f"waited {seconds:.0f} s for {what}")
                return result
            except (NotYet, *BROKEN) as problem:
                if time.monotonic() > began + PATIENCE_SECONDS:
                    status = self.site.operate("cluster", "status")
                    raise AssertionError("\n".join([
                        f"waited in vain for {what}: {problem}", status.stdout, status.stderr,
                        *list(self.client.waiting.values())[:20]])) from None
            finally:
                self._watch()
            time.sleep(max(pause, min((time.monotonic() - began) / 10, 2)))

    def _watch(self) -> None:
        self.site.supervise()
        for act in self.playing.values():
            if act.done():
                act.result()

    def _repeat(self, act: Callable[[str, Random], None]) -> None:
        name = act.__name__
        random, pace = Random(f"{self.seed} {name}"), Random(name)
        rests_until = 0.0
        while not self.ending.wait(pace.uniform(0.2, 1.2)):
            if self.lively_until < time.monotonic() < rests_until:
                continue
            act(f"{name}-{self.turns[name]}", random)
            self.turns[name] += 1
            rests_until = time.monotonic() + REST_SECONDS
