"""Short measurements, each of one thing that a crowd does at once."""

import http.client
import socket
import statistics
from contextlib import ExitStack

from ..fleet.cluster import fields
from ..fleet.rounds import Clocks, rest
from ..fleet.users import request
from .site import NO_HABITS, Played, Site

LOOK_ROUNDS = 5
TAPS = 6


def _look(phones: list[socket.socket], requests: list[bytes]) -> int:
    """Sends all requests before it reads a reply, and returns how many were served."""
    for phone, text in zip(phones, requests):
        phone.sendall(text)
    served = 0
    for phone in phones:
        with http.client.HTTPResponse(phone) as reply:
            reply.begin()
            reply.read()
            served += reply.status == 200
    return served


def looks(site: Site) -> None:
    count, ports = site.options.looks, site.http_ports
    requests = {}
    for slices in (1, 96):
        site.call("STOCK.CREATE", f"looks-{slices}", "UNITS", 96_000, "SLICES", slices)
        site.call("STOCK.WARM", f"looks-{slices}")
        requests[slices] = [request(f"/v1/stock/looks-{slices}", user + 1, True, "GET")
                            for user in range(count)]
    idle = rest([site], 1)[0]
    cpu_ms: dict[int, list[float]] = {slices: [] for slices in requests}
    served = dict.fromkeys(requests, 0)
    with ExitStack() as stack:
        phones = [stack.enter_context(socket.create_connection(
            ("127.0.0.1", ports[user % len(ports)]), timeout=60)) for user in range(count)]
        _look(phones, requests[1])
        for slices in LOOK_ROUNDS * list(requests):
            before = Clocks.read(site)
            served[slices] += _look(phones, requests[slices])
            cpu_ms[slices].append((Clocks.read(site) - before).without(idle).servers_s * 1000)
    for slices, samples in cpu_ms.items():
        print(f"  {count} looks at once, SLICES {slices}: {statistics.median(samples):.0f} ms of "
              f"CPU ({min(samples):.0f} to {max(samples):.0f}), "
              f"{served[slices] / LOOK_ROUNDS / count:.1%} served")
    print("  96 slices against one: "
          f"{statistics.median(cpu_ms[96]) / statistics.median(cpu_ms[1]):.2f}x")


def arrivals(site: Site) -> None:
    viewers = site.options.arrivals
    site.sql("TRUNCATE mysql.general_log; SET GLOBAL log_output = 'TABLE', GLOBAL general_log = 1")
    try:
        played = site.play({"viewers": viewers, "join": "1s", "duration": "10s",
                            "mix": {**NO_HABITS, "chat": {"share": 1, "every": f"{viewers}s"}}})
    finally:
        site.sql("SET GLOBAL general_log = 0")
    queries = int(site.sql(
        "SELECT count(*) FROM mysql.general_log WHERE command_type IN ('Query', 'Execute') "
        "AND argument RLIKE '(?s)^SELECT.* FROM .?room_messages'"))
    print(f"  {viewers} viewers arrived within a second, and "
          f"{played.count('subscribe', 'served')} entered")
    print(f"  room.messages, which the page reads twice: {played.count('room.messages')} calls, "
          f"{played.count('room.messages', 'served')} served, {queries} queries")
    print("  unserved:", played.unserved())
    played.require_correct()


def _rain(site: Site, is_funded: bool, readers: float) -> tuple[Played, int]:
    """Plays a rain in which every tap wins, and also returns the number of wins."""
    packets = max(20_000, 2 * site.options.claims)
    played = site.play({
        "viewers": site.options.claims // TAPS, "join": "2s", "duration": "14s", "page": False,
        "mix": {**NO_HABITS, "rain.top": {"share": readers, "from": "3s"}},
        "pools": [{"name": "rain", "kind": "rain", "opens": "3s", "packets": packets,
                   "amount": 100 * packets, "funded": is_funded, "limit": TAPS, "taps": TAPS,
                   "reaction": {"uniform": {"from": "0ms", "to": "1s"}}}]})
    played.require_correct()
    return played, played.report["pools"][0]["granted"]


def winners(site: Site) -> None:
    played, claims = _rain(site, is_funded=False, readers=0.2)
    rows = played.rows_read["claims"]
    print(f"  rain.top: {played.count('rain.top')} calls, {played.count('rain.top', 'served')} "
          f"served; {rows} rows read for {claims} claims: {rows / claims:.2f} for each")


def payouts(site: Site) -> None:
    played, claims = _rain(site, is_funded=True, readers=0)

    def by_shard() -> list[int]:
        # Digits 12 to 15 of a transfer's id are the shard that booked it.
        counts = list(map(int, site.sql(
            f"SELECT count(*) FROM edge.postings WHERE wallet LIKE 'user:{played.prefix}%' "
            "GROUP BY substr(transfer, 12, 4)").split()))
        return counts if sum(counts) == claims else []

    counts = site.servers[0].wait_until(by_shard, pause=0.5)
    info = fields(site.call("RAIN.INFO", f"{played.prefix}rain"))
    # A layout's slice on the pool's home serves no user.
    slices = int(info["slices"]) - bool(info.get("layout"))
    print(f"  shards that booked payouts: {len(counts)}; the largest has {max(counts)} of "
          f"{claims}: {max(counts) / claims * slices:.2f}x the share of one of {slices} slices")
