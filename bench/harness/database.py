"""A fresh MariaDB."""

import shutil
import subprocess
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from .process import BenchError, Server, free_port
from .rows import Context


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
    context: Context, connections: int, host: str = "127.0.0.1", cores: str | None = None,
    settings: Sequence[str] = (),
) -> Iterator[tuple[Server, int, Callable[[str], str]]]:
    """Its process, its port, and a way to run SQL. It has the empty database `edge` and an account
    of that name. It runs on the servers' core, unless `cores` names others. `settings` are
    further options of mariadbd.
    """
    with context.directory() as directory:
        socket, port = Path(directory, "socket"), free_port()
        files = [f"--datadir={directory}/data", f"--user={directory.owner()}"]
        run("mariadb-install-db", *files, "--skip-test-db",
            "--auth-root-authentication-method=normal")

        def sql(text: str) -> str:
            return run("mariadb", "-uroot", f"-S{socket}", "-N", "-B", text=text)

        words = [program("mariadbd"), "--no-defaults", *files, f"--tmpdir={directory}",
                 f"--bind-address={host}", f"--port={port}", f"--socket={socket}",
                 f"--max-connections={connections + 10}", "--skip-name-resolve",
                 "--innodb-flush-log-at-trx-commit=1", "--innodb-buffer-pool-size=1G",
                 "--innodb-log-file-size=512M", *settings]
        with Server("mariadbd", words, cores or context.server_core, directory) as server:
            server.wait_until(lambda: "ready for connections" in server.log_path.read_text())
            sql("CREATE DATABASE edge; CREATE USER edge; GRANT ALL ON edge.* TO edge")
            yield server, port, sql
