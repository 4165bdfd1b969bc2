"""Skips a case whose tool this machine lacks, with the reason. If CI is set, the case fails."""

import os
from collections.abc import Generator

import pytest

from servers import MissingTool


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item, call: pytest.CallInfo[None]
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    if call.excinfo and call.excinfo.errisinstance(MissingTool) and not os.environ.get("CI"):
        report.outcome = "skipped"
        report.longrepr = (str(item.path), (item.location[1] or 0) + 1, str(call.excinfo.value))
    return report
