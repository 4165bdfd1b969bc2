"""What the database has to bear: many small rains from both regions, and an idle cluster."""

import time
from argparse import Namespace
from concurrent.futures import ThreadPoolExecutor

from ..process import BenchError, Server
from .cluster import Node, insist, prepared

SENDERS = 48


def rains(options: Namespace) -> None:
    count: int = options.rains * options.seconds
    with prepared(options) as cluster, ThreadPoolExecutor(SENDERS) as pool:
        cluster.start()
        began = time.monotonic()

        def send(first: int) -> None:
            with cluster.nodes[first % len(cluster.nodes)].resp() as edge:
                for number in range(first, count, SENDERS):
                    time.sleep(max(0, began + number / options.rains - time.monotonic()))
                    insist(edge, "RAIN.CREATE", f"r{number}", "AMOUNT", 1000, "COUNT", 10)
                    insist(edge, "RAIN.GRAB", f"r{number}", number)

        def lag_ms() -> int:
            return max(int(node.admin("/v1/status")["lagMs"]) for node in cluster.nodes)

        senders = [pool.submit(send, first) for first in range(SENDERS)]
        lags = [0]
        while not all(sender.done() for sender in senders):
            lags.append(lag_ms())
            time.sleep(0.2)
        for sender in senders:
            sender.result()
        rate = count / (time.monotonic() - began)

        def is_stored() -> bool:
            lags.append(lag_ms())
            return int(cluster.sql("SELECT count(*) FROM dp.claims")) >= count

        cluster.wait(Node("a", 1), is_stored)
        if (stored := int(cluster.sql("SELECT count(*) FROM dp.rains"))) != count:
            raise BenchError(f"the store has {stored} of {count} rains")
        print(f"{rate:.0f} small rains a second: {cluster.counter('Innodb_deadlocks')} deadlocks, "
              f"greatest store lag {max(lags) / 1000:.2f} s")


def _bus_sockets(server: Server, nodes: list[Node]) -> int:
    """The established bus connections' ends in the server's namespace."""
    ports = {f"{node.port('bus'):04X}" for node in nodes}
    with open(f"/proc/{server.pid}/net/tcp") as table:
        return sum(row[3] == "01" and bool({row[1][-4:], row[2][-4:]} & ports)
                   for row in map(str.split, table))


def _idle(options: Namespace, binary: str) -> float:
    half = options.nodes // 2
    with prepared(options, binary=binary, round_trip_ms=0, shards=options.shards,
                  nodes_per_region=half) as cluster:
        cluster.start()
        # A shard has a watermark only once it has an entry.
        with Node("a", 1).resp() as edge:
            insist(edge, "RAIN.CREATE", "rain", "AMOUNT", 10**7, "COUNT", 10**6,
                   "SLICES", options.shards)
        time.sleep(12)
        before = {name: cluster.counter(name) for name in ("Rows_read", "Questions")}
        time.sleep(options.seconds)
        rows, statements = ((cluster.counter(name) - value) / float(options.seconds)
                            for name, value in before.items())
        print(f"{binary}, {2 * half} idle nodes: {rows:.0f} rows and {statements:.0f} statements "
              f"a second, {cluster.counter('Threads_connected') - 1} connections, "
              f"{_bus_sockets(cluster.database, cluster.nodes) / half:.0f} bus sockets a node")
        return rows


def idle(options: Namespace) -> None:
    rows = _idle(options, options.binary)
    if options.baseline:
        print(f"the baseline reads {_idle(options, options.baseline) / rows:.0f} times the rows")
