"""What hosts, viewers and back ends do in a show. Each act checks its replies and records them."""

import contextlib
import json
import time
import uuid
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from random import Random
from typing import Any

import rooms
import tokens
from chaos_client import Abandoned, Client
from chaos_ledger import (
    BANK, DEPOSITS, HOST, PRICE_FEN, ROOMS, ROSE_FEN, ROSE_HOST_FEN, SHOP, SPONSOR, USERS, Gift,
    Ledger, Rain, Sale, Win)
from chaos_site import PORTS
from raw_websocket import Ended, Rejected
from resp import Failure
from viewer import Refused, Viewer

# A rain of this size gets a slice on every event loop.
LARGE_PACKETS = 20_000


def crowd(work: Callable[[Any], Any], items: Iterable[Any]) -> list[Any]:
    """Spreads the calls over a moment, so that a fault finds some of them under way."""
    with ThreadPoolExecutor(24) as pool:
        futures = []
        for item in items:
            futures.append(pool.submit(work, item))
            time.sleep(0.03)
        return [future.result() for future in futures]


class Acts:
    """An act takes a name that is new, and the source of its choices."""

    def __init__(self, client: Client, ledger: Ledger) -> None:
        self.client, self.ledger, self.site = client, ledger, client.site
        self.call, self.call_new = client.call, client.call_new

    def prepare(self) -> None:
        self.call("EVENTS.SET", "show")
        for wallet, fen in DEPOSITS.items():
            self.call_new("WALLET.TRANSFER", BANK, wallet, fen, wallet)
        self.call("GIFT.SET", "rose", "PRICE", ROSE_FEN,
                  "SHARE", 10_000 * ROSE_HOST_FEN // ROSE_FEN)
        for room in ROOMS:
            self.call("ROOM.OPEN", room, "HOST", HOST)
        for wallet, fen in DEPOSITS.items():
            while self.call("WALLET.INFO", wallet)["balance"] != fen:
                self._pause()

    def rain(self, name: str, random: Random) -> None:
        """One that sells out, one that leaves some packets, or a large one."""
        packets = random.choice([16, 40, LARGE_PACKETS])
        slices = () if packets == LARGE_PACKETS else ("SLICES", random.randint(2, 8))
        rain, users = self._create_rain(name, packets, random, *slices), random.sample(USERS, 24)
        self._close_rain(rain, users, crowd(
            lambda user: self.call_new("RAIN.GRAB", name, user), users))

    def draw(self, name: str, random: Random) -> None:
        rain = self._create_rain(name, 4, random, "DRAW", 1, "SLICES", random.randint(2, 4))
        users = random.sample(USERS, 10)
        firsts, lasts = zip(*crowd(lambda user: self._take_part("RAIN.GRAB", name, user), users))
        outcomes = {(first[0], last[0]) for first, last in zip(firsts, lasts)}
        assert not {("entered", "soldout"), ("granted", "granted")} <= outcomes, (
            f"{name} has served a latecomer before an entrant")
        self._close_rain(rain, users, lasts)

    def sale(self, name: str, random: Random) -> None:
        """Every third one is drawn."""
        sale = Sale(name, 8)
        self.call("STOCK.CREATE", name, "UNITS", sale.units, "PRICE", PRICE_FEN,
                  "SLICES", random.randint(2, 4), *random.choice([(), (), ("DRAW", 1)]))
        self.call("ROOM.ATTACH", random.choice(ROOMS), "STOCK", name)

        def buy(user: str) -> None:
            _, (outcome, order, *_) = self._take_part("STOCK.RESERVE", name, user, 1, "tap")
            assert outcome in ("reserved", "repeat", "soldout"), (name, user, outcome)
            if outcome != "soldout":
                paid = self.call_new("ORDER.PAY", order, f"pay-{order}", "WALLET", SHOP)
                assert paid in (["paid"], ["repeat"]), (name, order, paid)
                sale.orders[user] = order
            self._look_at_stock(sale, user)
        crowd(buy, random.sample(USERS, 11))
        assert len(set(sale.orders.values())) == len(sale.orders) == sale.units, sale
        self.call("STOCK.CLOSE", name)
        self.ledger.sales.append(sale)

    def gifts(self, name: str, random: Random) -> None:
        def send(gift: Gift) -> None:
            reply = self.call_new("GIFT.SEND", gift.room, gift.user, "rose", gift.roses, name)
            assert reply[0] in ("sent", "repeat"), (gift, reply)
            self.ledger.gifts.append(gift)
        crowd(send, [Gift(random.choice(ROOMS), user, random.randint(1, 9), name)
                     for user in random.sample(USERS, 6)])

    def chat(self, _name: str, random: Random) -> None:
        self.say(random.choice(ROOMS), random.choice(USERS))

    def announcement(self, name: str, random: Random) -> None:
        room = random.choice(ROOMS)
        _, offset = self.call_new("ROOM.PUBLISH", room, name, json.dumps({"announced": name}))
        self.ledger.announcements.append((room, name, offset))

    def winners_ask_again(self, _name: str, random: Random) -> None:
        """Their rains are closing, retiring or retired."""
        def ask(claim: tuple[str, str, int, int]) -> None:
            rain, user, *win = claim
            reply = self.call("RAIN.GRAB", rain, user)
            assert reply[:3] == ["repeat", *win], (claim, reply)
        if claims := self.ledger.claims()[-150:]:
            crowd(ask, random.choices(claims, k=6))

    def consumer(self, *_: object) -> None:
        page = self.call("EVENTS.READ", "show", "COUNT", 300, "LEASE", 3000)
        for identifier, text in page:
            event = json.loads(text)
            assert self.ledger.events.setdefault(identifier, event) == event
        if page:
            self.call("EVENTS.ACK", "show", ",".join(identifier for identifier, _ in page))

    def say(self, room: str, user: str) -> str:
        """Returns the line that was accepted. Chat has no request ids, so each attempt differs."""
        def attempt(node: str, timeout: float) -> str | Failure:
            line = uuid.uuid4().hex
            self.ledger.chat_attempted.add(line)
            try:
                with contextlib.closing(Viewer(
                        PORTS["http"], host=self.site.network.host[node],
                        timeout=timeout)) as viewer:
                    viewer.call("connect", token=rooms.token(user))
                    viewer.subscribe(room)
                    viewer.say(room, line)
                    self.ledger.chat_acknowledged.add(line)
            except Refused as error:
                return Failure(f"{'UNKNOWN' if error.temporary else 'ERR'} {error}")
            except Rejected as error:
                return Failure(f"{'TRYAGAIN' if error.status == 503 else 'ERR'} {error}")
            except Ended as error:
                return Failure(f"UNKNOWN {error}")
            except AssertionError as error:
                # This is how a Viewer reports a timeout.
                if isinstance(error.__context__, TimeoutError):
                    raise TimeoutError from error
                raise
            return line
        return self.client.insist(f"chat in {room}", attempt)[0]

    def _look_at_stock(self, sale: Sale, user: str) -> None:
        def attempt(node: str, timeout: float) -> dict | Failure:
            response = self.site.get(node, f"/v1/stock/{sale.name}", "http",
                                     tokens.bearer(rooms.token(user)), timeout)
            if response.status == 200:
                return response.json()
            return Failure(f"{'UNKNOWN' if response.status in (503, 504) else 'ERR'} "
                           f"{response.status} {response.body}")
        paid = len(sale.orders)
        seen, _ = self.client.insist(f"a look at {sale.name}", attempt)
        assert paid <= seen["sold"] <= sale.units - seen["pending"], (sale, seen)

    def _create_rain(self, name: str, packets: int, random: Random, *options: object) -> Rain:
        rain = Rain(name, packets, random.randint(10 * packets, 50 * packets))
        self.call("RAIN.CREATE", name, "AMOUNT", rain.fen, "COUNT", packets, "FROM", SPONSOR,
                  *options)
        self.call("ROOM.ATTACH", random.choice(ROOMS), "RAIN", name)
        return rain

    def _close_rain(self, rain: Rain, users: list[str], replies: Iterable[list]) -> None:
        for user, (outcome, fen, packet, *_) in zip(users, replies):
            assert outcome in ("granted", "repeat", "soldout"), (rain.name, user, outcome)
            if outcome != "soldout":
                rain.wins[user] = Win(fen, packet)
        packets = {win.packet for win in rain.wins.values()}
        assert len(packets) == len(rain.wins) == min(rain.packets, len(users)), rain
        assert len(packets) < rain.packets or rain.won_fen == rain.fen, rain
        self.call("RAIN.CLOSE", rain.name)
        self.ledger.rains.append(rain)

    def _take_part(self, *words: object) -> tuple[list, list]:
        """The first reply, and the one after any draw."""
        first = last = self.call_new(*words)
        while last[0] == "entered":
            self._pause()
            last = self.call(*words)
        return first, last

    def _pause(self) -> None:
        if self.client.abandoned.wait(0.6):
            raise Abandoned
