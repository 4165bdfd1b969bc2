"""Compares the ledger of a show that has ended with everything that the cluster keeps."""

import json
from collections import Counter
from collections.abc import Iterable, Sequence
from functools import partial
from typing import Any

from chaos_client import NOT_APPLIED, Command
from chaos_ledger import PRICE_FEN, ROSE_FEN, SHOP
from chaos_show import Show, expect
from chaos_site import TEMPORARY
from resp import Failure

Rows = Iterable[Sequence[object]]


def expect_rows(what: str, found: Rows, expected: Rows) -> None:
    """The same rows as text, each as often, in any order."""
    have, want = (Counter(tuple(map(str, row)) for row in rows) for rows in (found, expected))
    assert want, f"the show had no {what}"
    expect(have == want, f"{what}: missing {list(want - have)[:8]}, extra {list(have - want)[:8]}")


class Checks:
    """Credits, rows and events follow in the background, so those checks may be repeated."""

    def __init__(self, show: Show) -> None:
        self.show, self.site, self.ledger = show, show.site, show.ledger

    def run(self) -> None:
        for name in self.site.members:
            self.replies(name)
        for name in self.site.members:
            self.show.wait(f"the totals at {name}", partial(self.totals, name), pause=1)
        for check in (self.pools_in_sql, self.money_in_sql, self.rooms_in_sql, self.redis_totals,
                      self.events, self.audit):
            self.show.wait(check.__name__, check, pause=1)

    def replies(self, name: str) -> None:
        """Every request that has succeeded gets its first result again. The nodes take turns."""
        ledger = self.ledger
        cases: list[tuple[Command, list]] = [
            *((("RAIN.GRAB", rain, user), win) for rain, user, *win in ledger.claims()),
            *((("STOCK.RESERVE", sale, user, 1, "tap"), [order])
              for sale, user, order in ledger.orders()),
            *((("ORDER.PAY", order, f"pay-{order}", "WALLET", SHOP), [])
              for _, _, order in ledger.orders()),
            *((("GIFT.SEND", room, user, "rose", roses, request), [])
              for room, user, roses, request in ledger.gifts)]
        cases = cases[self.site.members.index(name)::len(self.site.members)]
        # But each node is asked about each rain, because it may have missed a retirement.
        cases += [(("RAIN.GRAB", rain.name, user), list(win))
                  for rain in ledger.rains for user, win in list(rain.wins.items())[:2]]
        for (words, first), reply in zip(cases, self._ask(name, [words for words, _ in cases])):
            assert reply[:1 + len(first)] == ["repeat", *first], (name, words)

    def totals(self, name: str) -> None:
        def compare(command: str, expected: dict[str, dict]) -> None:
            replies = self._ask(name, [(command, key) for key in expected])
            self._expect_fields(command, replies, expected)
        compare("RAIN.INFO", self._rain_totals())
        compare("STOCK.INFO", self._sale_totals())
        compare("WALLET.INFO", {wallet: {"balance": fen, "held": 0}
                                for wallet, fen in self.ledger.balances().items()})

    def pools_in_sql(self) -> None:
        expect_rows("claims", self._select(
            "pool, coalesce(user_text, user), amount, packet FROM v1_claims WHERE pool != 'probe'"),
            self.ledger.claims())
        expect_rows("rains", self._select(
            "pool, state, returned_amount FROM v1_rain_totals WHERE pool != 'probe'"),
            [(rain.name, "closed", rain.fen - rain.won_fen) for rain in self.ledger.rains])
        expect_rows("orders", self._select(
            "sku, coalesce(user_text, user), order_id, state, paid_fen FROM v1_orders"),
            [(*order, "paid", PRICE_FEN) for order in self.ledger.orders()])

    def money_in_sql(self) -> None:
        balances = [(wallet, fen) for wallet, fen in self.ledger.balances().items() if fen]
        expect_rows("balances", self._select(
            "wallet, balance, held FROM v1_wallets WHERE balance != 0 OR held != 0"),
            [(*balance, 0) for balance in balances])
        expect_rows("sums of postings", self._select(
            "wallet, sum(fen) FROM v1_postings GROUP BY wallet HAVING sum(fen) != 0"), balances)
        expect_rows("payouts", self._select(
            "peer, wallet, fen FROM v1_postings WHERE kind = 'rain_payout' AND fen > 0"),
            [(f"escrow:{rain}", f"user:{user}", fen)
             for rain, user, fen, _ in self.ledger.claims()])
        expect_rows("gifts", self._select("room, sender, fen FROM v1_gifts"), self._gifts())

    def rooms_in_sql(self) -> None:
        events = [(room, offset, json.loads(data)) for room, offset, data in self._select(
            "room, position, data FROM v1_room_events WHERE room LIKE 'hall-%'")]
        expect_rows("announcements", [
            (room, data["announced"], offset) for room, offset, data in events
            if "announced" in data], self.ledger.announcements)
        shown: Counter[str] = Counter()
        paid: Counter[str] = Counter()
        for room, _, data in events:
            if data.get("type") == "gifts":
                shown[room] += sum(one["fen"] for one in [*data["gifts"], data["others"]])
        for room, _, fen in self._gifts():
            paid[room] += fen
        expect_rows("gifts shown in rooms", shown.items(), paid.items())
        lines = [line for line, in self._select("body FROM v1_room_messages")]
        assert len(set(lines)) == len(lines) and set(lines) <= self.ledger.chat_attempted
        expect(self.ledger.chat_acknowledged <= set(lines), "acknowledged chat is not stored")

    def redis_totals(self) -> None:
        for kind, expected in (("rain", self._rain_totals()), ("stock", self._sale_totals())):
            hashes = [self.site.redis.client.hgetall(f"downpour:{kind}:{key}") for key in expected]
            self._expect_fields(f"{kind} in Redis", hashes, expected)

    def events(self) -> None:
        """An event may be delivered twice, but then with the same id."""
        self.show.complete("a page of events", self.show.acts.consumer)
        streamed = {entry["id"]: json.loads(entry["event"])
                    for _, entry in self.site.redis.client.xrange("downpour:events")}
        expected: list[tuple[str, str, Rows]] = [
            ("rain.claimed", "rain user fen packet", self.ledger.claims()),
            ("rain.closed", "rain", [(rain.name,) for rain in self.ledger.rains]),
            ("order.reserved", "sku user order", self.ledger.orders()),
            ("order.paid", "sku user order", self.ledger.orders()),
            ("gift.sent", "room user fen", self._gifts()),
            ("chat.sent", "text", self._select("body FROM v1_room_messages"))]
        for source, events in (("the consumer group", self.ledger.events), ("Redis", streamed)):
            for kind, fields, rows in expected:
                expect_rows(f"{kind} from {source}", [
                    [event["data"][field] for field in fields.split()] for event in events.values()
                    if event["type"] == kind and event["data"].get("rain") != "probe"], rows)

    def audit(self) -> None:
        result = self.site.operate("audit", "--full", "--json")
        expect(result.returncode not in TEMPORARY, result)
        assert result.returncode == 0, result.stdout + result.stderr
        report = json.loads(result.stdout)
        expect(report["awaitedFen"] == report["earlyFen"] == report["unstoredFen"] == 0, report)

    def _ask(self, name: str, commands: list[Command]) -> list[Any]:
        """The final replies of one node. A busy store makes it reject some, which are repeated."""
        replies: dict[int, Any] = {}

        def ask(places: range) -> None:
            missing = [place for place in places if place not in replies]
            attempts = self.show.client.pipeline(name, [commands[place] for place in missing])
            rejected = []
            for place, reply in zip(missing, attempts):
                if isinstance(reply, Failure):
                    assert reply.code in (*NOT_APPLIED, "UNKNOWN"), (name, commands[place], reply)
                    rejected.append((commands[place], reply))
                else:
                    replies[place] = reply
            expect(not rejected, rejected)
        everything = range(len(commands))
        for start in everything[::32]:
            self.show.wait(f"replies from {name}", partial(ask, everything[start:start + 32]))
        return [replies[place] for place in everything]

    def _select(self, query: str) -> list[list[str]]:
        return self.site.maria.sql(f"SELECT {query}", "dp")

    def _rain_totals(self) -> dict[str, dict]:
        return {rain.name: {"state": "closed", "granted": len(rain.wins), "quarantined": 0,
                            "granted_fen": rain.won_fen} for rain in self.ledger.rains}

    def _sale_totals(self) -> dict[str, dict]:
        return {sale.name: {"state": "closed", "sold": len(sale.orders), "quarantined": 0,
                            "pending": 0} for sale in self.ledger.sales}

    def _gifts(self) -> list[tuple[str, str, int]]:
        return [(gift.room, gift.user, gift.roses * ROSE_FEN) for gift in self.ledger.gifts]

    @staticmethod
    def _expect_fields(what: str, found: list[dict], expected: dict[str, dict]) -> None:
        expect_rows(what, [(key, field, one.get(field))
                           for key, one in zip(expected, found) for field in expected[key]],
                    [(key, *item) for key, fields in expected.items() for item in fields.items()])
