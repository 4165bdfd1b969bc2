"""Chooses the tests of a run. Without these variables, it leaves out only those marked `long`.

DOWNPOUR_LONG=1               keeps those too, as does any `-m`.
DOWNPOUR_TEST_CASES=journeys  keeps only the cases of journeys.txt.
DOWNPOUR_TEST_PART=load       keeps only the tests marked `load`, and `shared` only the rest.
"""

import os
from pathlib import Path

import pytest

LIST = Path(__file__).with_name("journeys.txt")
JOURNEYS = {line for line in LIST.read_text().splitlines() if line and not line.startswith("#")}
FILES = {entry.partition("::")[0] for entry in JOURNEYS}
CASES = os.environ.get("DOWNPOUR_TEST_CASES", "all")
PART = os.environ.get("DOWNPOUR_TEST_PART")


def entries_of(item: pytest.Item) -> set[str]:
    """The entries of the list that select this case."""
    if item.get_closest_marker("long"):
        return set()
    case = f"{item.path.name}::{item.name}"
    return JOURNEYS & {item.path.name, case.partition("[")[0], case}


def pytest_configure() -> None:
    if CASES not in ("all", "journeys"):
        raise pytest.UsageError(f"DOWNPOUR_TEST_CASES is '{CASES}'; give all or journeys")


def pytest_ignore_collect(collection_path: Path) -> bool | None:
    if not collection_path.match("test_*.py"):
        return None
    # A file without a journey may import packages that the journeys do not install.
    if CASES == "journeys" and collection_path.name not in FILES:
        return True
    # Importing all files takes longer than most tests do.
    if PART == "load" and b"mark.load" not in collection_path.read_bytes():
        return True
    return None


@pytest.hookimpl(tryfirst=True)  # An entry is not stale because `-k` leaves its test out.
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    # Only a run of the whole folder sees all tests.
    sees_all = PART != "load" and config.args == [str(LIST.parent)]
    if sees_all and (stale := JOURNEYS.difference(*map(entries_of, items))):
        # An exception here would reach the user as the crash of a worker.
        text = "\n".join(["Correct these entries; their tests are gone or long:", *sorted(stale)])
        config.hook.pytest_collectreport(report=pytest.CollectReport(LIST.name, "failed", text, []))
    takes_long = os.environ.get("DOWNPOUR_LONG") == "1" or bool(config.option.markexpr)

    def runs(item: pytest.Item) -> bool:
        return ((takes_long or not item.get_closest_marker("long"))
                and (CASES == "all" or bool(entries_of(item)))
                and PART in (None, "load" if item.get_closest_marker("load") else "shared"))

    config.hook.pytest_deselected(items=[one for one in items if not runs(one)])
    items[:] = filter(runs, items)
