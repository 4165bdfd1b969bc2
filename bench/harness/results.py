"""Merges a run into the results file, so that a run of some rows keeps the others."""

import json
from pathlib import Path
from typing import Any

from .process import BenchError

Document = dict[str, Any]


def read(path: Path) -> Document:
    """The earlier results; empty if the file does not exist."""
    try:
        stored = json.loads(path.read_text())
        return {name: stored[name] for name in ("quick", "rows", "failures", "machine")}
    except FileNotFoundError:
        return {"rows": [], "failures": []}
    except (OSError, ValueError, KeyError, TypeError) as problem:
        raise BenchError(
            f"{path} is not a results file ({problem!r}): remove it or choose another --output",
        ) from problem


def merged(earlier: Document, run: Document, keys: list[str]) -> Document:
    """The run, plus the earlier rows and failures that it did not repeat, in the order of `keys`.

    A kept row gets the `machine` and `quick` of its own run, since the document's are the new ones.
    """
    repeated = {entry["key"] for entry in run["rows"] + run["failures"]}
    kept = set(keys) - repeated
    rows = [{"machine": earlier["machine"], "quick": earlier["quick"], **row}
            for row in earlier["rows"] if row["key"] in kept]
    failures = [failure for failure in earlier["failures"] if failure["key"] in kept]
    return run | {"rows": sorted(rows + run["rows"], key=lambda row: keys.index(row["key"])),
                  "failures": failures + run["failures"]}
