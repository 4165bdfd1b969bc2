"""Adds each case's CPU time to pytest's report, with that of all processes that the tests start."""

import contextlib
import os
from collections import defaultdict
from collections.abc import Generator

import pytest

AT_START = pytest.StashKey[float]()


def cpu_seconds() -> float:
    """Of this process and its descendants, including those that have ended."""
    children: dict[int, list[int]] = defaultdict(list)
    ticks: dict[int, int] = {}
    for name in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError, IndexError), open(f"/proc/{name}/stat", "rb") as stat:
            # See proc_pid_stat(5). The process's name, in parentheses, may have spaces.
            fields = stat.read().rpartition(b")")[2].split()
            children[int(fields[1])].append(int(name))
            ticks[int(name)] = sum(map(int, fields[11:15]))
    family = [os.getpid()]
    for process in family:
        family += children.pop(process, [])
    return sum(ticks[process] for process in family) / os.sysconf("SC_CLK_TCK")


@pytest.hookimpl(tryfirst=True)
def pytest_runtestloop(session: pytest.Session) -> None:
    session.stash[AT_START] = cpu_seconds()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item, call: pytest.CallInfo[None]
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    if call.when == "teardown":
        before, now = item.session.stash[AT_START], cpu_seconds()
        item.session.stash[AT_START] = now
        # A process whose parent is killed leaves the family, and takes its time along.
        item.user_properties.append(("cpu_seconds", round(max(now - before, 0), 2)))
    return (yield)
