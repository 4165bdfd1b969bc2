"""The row `direct`: CPU of a durable direct message, beside nats-server with JetStream."""

import json
import socket
import statistics
from argparse import Namespace
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

from .. import brokers
from ..downpour import Downpour
from ..generators import Sample, generator
from ..process import BenchError, Server
from ..rows import Context
from .nodes import PATIENCE_SECONDS, fields, listening_ports, metric, page, wait_for_store


@dataclass(frozen=True)
class Side:
    """A running server. `protocol` is its name in direct.c."""

    protocol: str
    server: Server
    port: int
    # Waits for the work that the server does after its last reply.
    finish: Callable[[], object]
    # Returns the messages that the server has accepted, and those not acknowledged.
    counts: Callable[[], tuple[int, int]]


@contextmanager
def downpour(context: Context, pairs: int, has_store: bool) -> Iterator[Side]:
    options = ["--room-dm-rate", "0", "--room-call-rate", "0"]
    env = {} if has_store else {"DOWNPOUR_STORE_URL": "none"}
    with context.directory() as directory, Downpour(
            context.binary, context.server_core, directory, "journal", options, env) as node:
        def counts() -> tuple[int, int]:
            infos = [fields(node, "USER.INFO", 2 * pair + 2) for pair in range(pairs)]
            return (metric(node, "downpour_inbox_messages_total"),
                    sum(int(info["unacknowledged"]) for info in infos))

        yield Side("downpour", node.server, node.http_port,
                   lambda: wait_for_store(node) if has_store else None, counts)


def create_inboxes(port: int, pairs: int, is_shared: bool) -> None:
    """Creates a durable push consumer for each recipient, on one stream or on one each."""
    with socket.create_connection(("127.0.0.1", port), PATIENCE_SECONDS) as link, \
            link.makefile("rb") as lines:
        def request(subject: str, body: object) -> None:
            text = json.dumps(body)
            link.sendall(f"PUB $JS.API.{subject} reply {len(text)}\r\n{text}\r\n".encode())
            reply = next((line for line in lines if line.startswith((b"{", b"-ERR"))), b"")
            if not reply.startswith(b"{") or "error" in json.loads(reply):
                raise BenchError(f"nats-server replied to {subject} with {reply!r}")

        link.sendall(b'CONNECT {"verbose":false}\r\nSUB reply 1\r\n')
        for pair in range(pairs):
            stream, subject = ("dm", "dm.*") if is_shared else (f"dm{pair}", f"dm.{pair}")
            if pair == 0 or not is_shared:
                request(f"STREAM.CREATE.{stream}",
                        {"name": stream, "subjects": [subject], "storage": "file"})
            consumer = {"durable_name": f"u{pair}", "deliver_subject": f"inbox.{pair}",
                        "ack_policy": "explicit"}
            if is_shared:
                consumer["filter_subject"] = f"dm.{pair}"
            request(f"CONSUMER.DURABLE.CREATE.{stream}.u{pair}",
                    {"stream_name": stream, "config": consumer})


@contextmanager
def jetstream(context: Context, pairs: int, is_shared: bool) -> Iterator[Side]:
    port, api_port, monitor_port = listening_ports(3)

    def counts() -> tuple[int, int]:
        state: dict[str, Any] = json.loads(page(monitor_port, "/jsz?consumers=true"))
        streams = state["account_details"][0]["stream_detail"]
        consumers = [one for stream in streams for one in stream["consumer_detail"]]
        return (state["messages"],
                sum(one["num_ack_pending"] + one["num_pending"] for one in consumers))

    def accepts() -> bool:
        with socket.create_connection(("127.0.0.1", api_port), PATIENCE_SECONDS):
            return True

    with context.directory() as directory:
        path = brokers.configuration("jetstream.conf", directory, PORT=port, API_PORT=api_port,
                                     MONITOR_PORT=monitor_port, DIR=directory)
        argv = [brokers.nats_program(), "-c", path]
        with Server("nats-server", argv, context.server_core, directory) as server:
            server.wait_until(accepts)
            create_inboxes(api_port, pairs, is_shared)
            yield Side("nats", server, port,
                       lambda: server.wait_until(lambda: counts()[1] == 0, pause=0.1), counts)


def sample(context: Context, side: Side, options: Namespace) -> Sample:
    size = max(1, options.messages // options.pairs)
    warm = max(1, size // 10)
    with generator(context, "direct", side.protocol, side.port, options.pairs,
                   options.in_flight) as clients:
        clients.round(warm)
        side.finish()
        before = side.server.cpu_seconds()
        figures = clients.round(size)
        side.finish()
        used = side.server.cpu_seconds() - before
        sent, (accepted, waiting) = (warm + size) * options.pairs, side.counts()
    if (accepted, waiting) != (sent, 0):
        raise BenchError(f"{side.server.name} accepted {accepted} of {sent} messages, "
                         f"and {waiting} are not acknowledged")
    if not used:
        raise BenchError("a run took less than one clock tick of CPU; raise --messages")
    return {"cpu_us": used / figures["operations"] * 1e6, **figures}


def measure(context: Context, options: Namespace) -> None:
    brokers.allow_connections(2 * options.pairs)
    peers = ("JetStream, one stream", "JetStream, a stream each")
    samples: dict[str, list[Sample]] = {}
    for _ in range(options.runs):
        for name, start in (
            (peers[0], jetstream(context, options.pairs, is_shared=True)),
            ("Downpour, no store", downpour(context, options.pairs, has_store=False)),
            (peers[1], jetstream(context, options.pairs, is_shared=False)),
            ("Downpour, SQLite store", downpour(context, options.pairs, has_store=True)),
        ):
            with start as side:
                samples.setdefault(name, []).append(sample(context, side, options))

    def median(name: str, field: str) -> float:
        return statistics.median(one[field] for one in samples[name])

    print(f"direct: {options.pairs} senders with {options.in_flight} in flight each, "
          f"median of {options.runs} runs of {options.messages:,} messages")
    print(f"{'':25} {'µs CPU':>7} {'spread':>6} {'messages/s':>10} {'p99 ms':>7} {'generator':>9} "
          f"{'ratio':>6}")
    base = min(median(name, "cpu_us") for name in peers)
    for name in sorted(samples, key=lambda name: name not in peers):
        cpu, all_cpu = median(name, "cpu_us"), [one["cpu_us"] for one in samples[name]]
        note = "(the generator may be the limit)" if median(name, "client_busy") > 0.9 else ""
        print(f"{name:25} {cpu:7.2f} {(max(all_cpu) - min(all_cpu)) / cpu:6.0%} "
              f"{median(name, 'rate'):10,.0f} {median(name, 'p99_ms'):7.1f} "
              f"{median(name, 'client_busy'):9.0%} {cpu / base:6.2f}  {note}".rstrip())
