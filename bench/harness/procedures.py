"""The peer of a paid order: stored procedures on MariaDB, with or without a replica."""

import subprocess
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

from .calls import fields
from .database import database, program
from .generators import Sample
from .meter import Meter
from .peers import PEERS
from .process import BenchError, die_with_parent
from .rows import Context

CONNECTIONS = 32
# What one order adds to each wallet.
BOOKS = {"external:demo": -1000, "merchant:m": 950, "platform:fees": 50}
# The rows that one order leaves.
ROWS = {"orders WHERE state = 'completed'": 1, "payments WHERE state = 'paid'": 1, "receipts": 1,
        "postings": 6}
# A reply waits for the primary's disk, and until the replica has received the transaction. With
# the default timeout of 10 s, the primary would go on without its replica.
PRIMARY = ("--server-id=1", "--log-bin=binlog", "--sync-binlog=1", "--binlog-format=ROW",
           "--binlog-row-image=MINIMAL", "--binlog-annotate-row-events=0",
           "--rpl-semi-sync-master-timeout=600000")
# Downpour's reply does not wait for the backup's disk either.
REPLICA = ("--server-id=2", "--rpl-semi-sync-slave-enabled=1", "--innodb-flush-log-at-trx-commit=2")


def require_books(balance: Callable[[str], str], orders: int) -> None:
    found = {wallet: int(balance(wallet) or 0) for wallet in BOOKS}
    if found != {wallet: fen * orders for wallet, fen in BOOKS.items()}:
        raise BenchError(f"after {orders} orders, the balances are {found}")


class Procedures:
    def __init__(self, context: Context, has_replica: bool, stack: ExitStack) -> None:
        primary, port, self.sql = stack.enter_context(
            database(context, CONNECTIONS, settings=PRIMARY if has_replica else ()))
        servers, self.copies, self.orders = [primary], [self.sql], 0
        if has_replica:
            replica, _, sql = stack.enter_context(database(context, 10, settings=REPLICA))
            servers.append(replica)
            self.copies.append(sql)
            # From here on, a commit waits for the replica.
            self.sql("CREATE USER replica; GRANT REPLICATION SLAVE ON *.* TO replica; "
                     "SET GLOBAL rpl_semi_sync_master_enabled = 1")
            sql(f"SET GLOBAL gtid_slave_pos = '{self._position()}'; CHANGE MASTER TO "
                f"MASTER_HOST = '127.0.0.1', MASTER_PORT = {port}, MASTER_USER = 'replica', "
                "MASTER_USE_GTID = slave_pos; START SLAVE")
            primary.wait_until(lambda: self._status()["clients"] == "1", pause=0.1)
        self.sql((PEERS / "paid_order.sql").read_text())
        self.sql("SET GLOBAL userstat = 1")
        self.meter = Meter([], servers, self.sql)
        self.threads = stack.enter_context(ThreadPoolExecutor(CONNECTIONS))
        words = [str(program("mariadb")), "--no-defaults", "-uroot", "-N", "-B", "--unbuffered",
                 "-S", self.sql("SELECT @@socket").strip(), "bench"]
        self.sessions = [stack.enter_context(subprocess.Popen(
            words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            text=True, preexec_fn=die_with_parent)) for _ in range(CONNECTIONS)]

    def _position(self) -> str:
        return self.sql("SELECT @@gtid_binlog_pos").strip()

    def _status(self) -> dict[str, str]:
        text = self.sql("SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_master_%'")
        return fields(text.replace("Rpl_semi_sync_master_", "").split())

    def _call(self, procedure: str, orders: range) -> None:
        def send(place: int) -> str:
            session = self.sessions[place]
            assert session.stdin and session.stdout
            calls = "".join(f"CALL {procedure}({order});\n" for order in orders[place::CONNECTIONS])
            print(f"{calls}SELECT 'done';", file=session.stdin, flush=True)
            return session.stdout.readline()

        if replies := set(self.threads.map(send, range(CONNECTIONS))) - {"done\n"}:
            raise BenchError(f"the procedure {procedure} failed: {replies}")

    def _wait_for_replica(self) -> None:
        for sql in self.copies[1:]:
            if int(sql(f"SELECT MASTER_GTID_WAIT('{self._position()}', 100)")):
                raise BenchError("the replica has not applied all transactions within 100 s")

    def round(self, count: int) -> Sample:
        """The cost of an order from its price until it is complete, also in the replica."""
        orders = range(self.orders, self.orders + count)
        self.orders += count
        self._call("reserve", orders)
        self._wait_for_replica()
        unconfirmed = self._status()["no_tx"]
        self.meter.start()
        for procedure in ("price", "payment", "callback", "complete"):
            self._call(procedure, orders)
        self._wait_for_replica()
        costs = self.meter.per_call(count)
        status = self._status()
        if self.copies[1:] and (status["status"], status["no_tx"]) != ("ON", unconfirmed):
            raise BenchError(f"some commits have not waited for the replica: {status}")
        for sql in self.copies:
            self._check(sql)
        return costs

    def _check(self, sql: Callable[[str], str]) -> None:
        require_books(
            lambda wallet: sql(f"SELECT balance FROM bench.wallets WHERE wallet = '{wallet}'"),
            self.orders)
        for rows, each in ROWS.items():
            if (found := int(sql(f"SELECT count(*) FROM bench.{rows}"))) != each * self.orders:
                raise BenchError(f"{self.orders} orders have left {found} rows of {rows}")
