"""What every part of a run shares: the executable, the cores, and the C programs."""

import functools
import shutil
import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from ..process import BenchError
from ..rows import Context

Figures = dict[str, Any]


@dataclass(frozen=True)
class Setting:
    context: Context
    # Keeps keys and tokens between runs.
    cache: Path
    certificate: str
    token: str

    @property
    def uses_tls(self) -> bool:
        return self.certificate != "none"

    def program(self, name: str) -> Path:
        return compiled(name, self.context.scratch)


@functools.cache
def compiled(name: str, directory: Path) -> Path:
    """Compiles NAME.c of this folder, once."""
    compiler = next(filter(None, map(shutil.which, ("cc", "clang", "gcc"))), None)
    if compiler is None:
        raise BenchError("no C compiler: run topology/install-packages bench")
    run(compiler, "-std=gnu11", "-O2", "-Wall", "-Wextra", "-Werror", "-o", directory / name,
        Path(__file__).with_name(f"{name}.c"), "-lcrypto")
    return directory / name


def run(*argv: object) -> None:
    result = subprocess.run([str(word) for word in argv], stdin=subprocess.DEVNULL,
                            capture_output=True, text=True, timeout=120, check=False)
    if result.returncode != 0:
        raise BenchError(f"{argv[0]} failed: {result.stderr[-1000:]}")
