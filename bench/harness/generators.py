"""Compiles and drives the load generators that use client.h, which describes their dialogue."""

import functools
import json
import os
import shutil
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from .process import BenchError, Server, die_with_parent
from .rows import Context

Sample = dict[str, float]
FLAGS = {"consumer": ["-lhiredis", "-lmariadb"], "counter": ["-shared", "-fPIC"]}


@functools.cache
def compiled(name: str, directory: Path) -> Path:
    """Compiles NAME.c into the directory, once."""
    compiler = next(filter(None, map(shutil.which, ("cc", "clang", "gcc"))), None)
    if compiler is None:
        raise BenchError(f"no C compiler: install gcc to build the load generator {name}.c")
    program, source = directory / name, Path(__file__).with_name(f"{name}.c")
    result = subprocess.run(
        [compiler, "-std=gnu11", "-O2", "-Wall", "-Wextra", "-Werror", "-o", program, source,
         *FLAGS.get(name, [])],
        stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60, check=False)
    if result.returncode != 0:
        raise BenchError(f"{compiler} failed: {result.stderr[-1000:]}")
    return program


@contextmanager
def consumer(context: Context, kind: str, store_port: int, redis_ports: Sequence[int],
             gather_ms: int = 250) -> Iterator[Server]:
    """Runs consumer.c on the servers' core."""
    words = [compiled("consumer", context.scratch), kind, gather_ms, store_port, *redis_ports]
    with (context.directory() as directory,
          Server("consumer", words, context.server_core, directory) as server):
        yield server


class Generator:
    """A running generator. It fails by itself when the server stalls, so reads need no timeout."""

    def __init__(self, name: str, process: subprocess.Popen[str]) -> None:
        self.name, self.process = name, process

    def read(self) -> Sample:
        assert self.process.stdout and self.process.stderr
        line = self.process.stdout.readline()
        if not line:
            raise BenchError(f"{self.name} failed: {self.process.stderr.read()[:1000].strip()}")
        sample: Sample = json.loads(line)
        return sample

    def round(self, size: int) -> Sample:
        """Runs one round and returns the generator's figures."""
        assert self.process.stdin
        # If the generator has exited, `read` reports its reason.
        with suppress(BrokenPipeError):
            os.write(self.process.stdin.fileno(), b"%d\n" % size)
        return self.read()


@contextmanager
def generator(context: Context, name: str, *arguments: object) -> Iterator[Generator]:
    """Starts a generator on the client's core and waits until its connections are ready."""
    argv = ["taskset", "-c", context.client_core, compiled(name, context.scratch), *arguments]
    with subprocess.Popen(
            [str(word) for word in argv], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            stderr=subprocess.PIPE, text=True, errors="replace",
            preexec_fn=die_with_parent) as process:
        try:
            running = Generator(name, process)
            running.read()
            yield running
        finally:
            process.kill()
