"""The servers of the part `transfers`, each fresh, on one core and with funded wallets."""

import shutil
import subprocess
from argparse import Namespace
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from ..downpour import Downpour
from ..peers import PEERS, Redis
from ..process import BenchError, Server, free_port
from ..rows import Context
from .load import (
    FROM, FUNDS_FEN, REQUEST, TO, Target, chunks, encode, fund, numbers, target_of, users)


@contextmanager
def node(context: Context, has_store: bool, *flags: str) -> Iterator[Downpour]:
    with context.directory() as directory:
        store = f"sqlite:{directory}/store.sqlite" if has_store else "none"
        with Downpour(context.binary, context.server_core, directory, "journal", flags,
                      {"DOWNPOUR_STORE_URL": store}) as running:
            yield running


@contextmanager
def downpour(context: Context, options: Namespace, has_store: bool) -> Iterator[Target]:
    with node(context, has_store) as running:
        target = target_of(running)
        fund(context, options, target, options.wallets)
        yield target


@contextmanager
def redis(context: Context, options: Namespace) -> Iterator[Target]:
    settings = {"appendonly": "yes", "appendfsync": "always", "auto-aof-rewrite-percentage": 0}
    with context.directory() as directory, Redis(context.server_core, directory, settings) as peer:
        def read(wallets: Sequence[int]) -> list[int]:
            return [int(fen) for some in chunks(users(wallets))
                    for fen in peer.connection.call("MGET", *some)]

        script = peer.load_script("transfer.lua")
        request = encode("EVALSHA", script, 2, f"user:{FROM}", f"user:{TO}", 1, REQUEST)
        target = Target(peer.server, [peer.port], request, read)
        fund(context, options, target, options.wallets,
             encode("INCRBY", f"user:{TO}", FUNDS_FEN), ":")
        yield target


def program(name: str) -> str | None:
    return shutil.which(name) or shutil.which(name, path="/usr/sbin:/usr/local/sbin")


def run(name: str, *words: str, text: str = "") -> str:
    """Runs one of MariaDB's programs without option files, and returns its output."""
    result = subprocess.run([program(name) or name, "--no-defaults", *words], input=text,
                            capture_output=True, text=True, timeout=120, check=False)
    if result.returncode != 0:
        raise BenchError(f"{name} failed: {result.stderr[-1000:]}")
    return result.stdout


@contextmanager
def database(
    context: Context, connections: int
) -> Iterator[tuple[Server, int, Callable[[str], str]]]:
    """An empty MariaDB: its process, its port, and a way to run SQL."""
    with context.directory() as directory:
        socket, port = Path(directory, "socket"), free_port()
        files = [f"--datadir={directory}/data", f"--user={directory.owner()}"]
        run("mariadb-install-db", *files, "--skip-test-db",
            "--auth-root-authentication-method=normal")

        def sql(text: str) -> str:
            return run("mariadb", "-uroot", f"-S{socket}", "-N", "-B", text=text)

        words = [program("mariadbd"), "--no-defaults", *files, f"--tmpdir={directory}",
                 "--bind-address=127.0.0.1", f"--port={port}", f"--socket={socket}",
                 f"--max-connections={connections + 10}", "--skip-name-resolve",
                 "--innodb-flush-log-at-trx-commit=1", "--innodb-buffer-pool-size=1G",
                 "--innodb-log-file-size=512M"]
        with Server("mariadbd", words, context.server_core, directory) as server:
            server.wait_until(lambda: "ready for connections" in server.log_path.read_text())
            yield server, port, sql


@contextmanager
def mariadb(context: Context, options: Namespace) -> Iterator[Target]:
    with database(context, options.sql_connections) as (server, port, sql):
        def read(wallets: Sequence[int]) -> list[int]:
            rows = dict(line.split() for line in sql("SELECT * FROM bench.wallets").splitlines())
            return [int(rows[str(number)]) for number in wallets]

        sql((PEERS / "transfer.sql").read_text())
        wallets = numbers(options.wallets)
        sql(f"USE bench; INSERT INTO wallets SELECT seq, {FUNDS_FEN} "
            f"FROM seq_{wallets[0]}_to_{wallets[-1]}")
        yield Target(server, [port], f"CALL transfer({FROM}, {TO}, 1, {REQUEST})", read,
                     protocol="mariadb")
