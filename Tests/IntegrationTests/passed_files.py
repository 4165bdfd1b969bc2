"""Lets a long run go on after an interruption: it leaves out the files that have passed.

PASSED_MARKS names a folder for one part of a run on one state of the sources, the files of
tests aside (see Tests/passed.sh). Each file that passes leaves a mark there, which has its digest.
"""

import hashlib
import os
from collections import Counter
from collections.abc import Generator
from functools import cache
from pathlib import Path

import pytest

FOLDER = os.environ.get("PASSED_MARKS")
# By file, its cases that have yet to pass. A worker runs all cases of a file.
UNPASSED: Counter[Path] = Counter()
IS_UNPASSED = pytest.StashKey[bool]()
# How many files had passed when the run began.
EARLIER = pytest.StashKey[int]()


@cache  # The first call is at the start, so an edit during the run gets no mark.
def mark(path: Path) -> Path:
    return Path(FOLDER, f"{path.name}-{hashlib.sha256(path.read_bytes()).hexdigest()[:16]}")


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    if count := terminalreporter.config.stash[EARLIER]:
        terminalreporter.write_line(f"left out: what has passed on these sources ({count} files)")


def pytest_configure(config: pytest.Config) -> None:
    files = Path(__file__).parent.glob("test_*.py") if FOLDER else []
    config.stash[EARLIER] = sum(mark(path).exists() for path in files)


def pytest_sessionfinish(session: pytest.Session) -> None:
    if session.exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED and session.config.stash[EARLIER]:
        session.exitstatus = pytest.ExitCode.OK


@pytest.hookimpl(trylast=True)  # After the other hooks have chosen the cases.
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    if not FOLDER:
        return
    passed = {path for path in {item.path for item in items} if mark(path).exists()}
    config.hook.pytest_deselected(items=[item for item in items if item.path in passed])
    items[:] = [item for item in items if item.path not in passed]
    UNPASSED.update(item.path for item in items)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item,
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    # A skipped case may run the next time, as root or with its tool.
    item.stash[IS_UNPASSED] = item.stash.get(IS_UNPASSED, False) or not report.passed
    if FOLDER and report.when == "teardown" and not item.stash[IS_UNPASSED]:
        UNPASSED[item.path] -= 1
        if not UNPASSED[item.path]:
            mark(item.path).touch()
    return report
