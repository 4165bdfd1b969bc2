"""Older and newer systems than this one: their libraries, and the tools that they lack."""

import os
import shutil
import sqlite3
import sys
from contextlib import closing
from pathlib import Path

import pytest

import node as nodes
import test_released_data
from conda_forge import conda_file
from node import BINARY, ROOT
from sandbox import run


def use_sqlite(monkeypatch: pytest.MonkeyPatch, version: str) -> None:
    """Makes all programs that the test starts use this version."""
    library = conda_file(f"sqlite={version}", "lib/libsqlite3.so.0", "--no-deps")
    monkeypatch.setitem(nodes.DEFAULTS, "LD_LIBRARY_PATH", str(library.parent))
    linked = run("ldd", BINARY).stdout
    assert str(library) in linked, linked


def test_released_data_is_migrated_with_the_oldest_sqlite(monkeypatch, make_node, directory):
    use_sqlite(monkeypatch, "3.37")
    test_released_data.test_released_data_opens_complete_and_its_due_refunds_can_be_settled(
        make_node)
    path = directory / "node/data/store.sqlite"
    with closing(sqlite3.connect(path, timeout=30)) as store:
        views = store.execute("SELECT name FROM sqlite_master WHERE type = 'view'").fetchall()
    script = ("import sqlite3, sys; store = sqlite3.connect(sys.argv[1], timeout=30)\n"
              "for view in sys.argv[2:]: store.execute(f'SELECT * FROM {view}').fetchall()\n"
              "print(sqlite3.sqlite_version)")
    result = run("/usr/bin/python3", "-c", script, path, *(name for name, in views))
    assert views and result.stdout.startswith("3.37.")


@pytest.mark.long
@pytest.mark.load
def test_the_demo_runs_with_the_oldest_sqlite(monkeypatch):
    use_sqlite(monkeypatch, "3.37")
    assert "agree to the fen" in run(BINARY, "demo", "--users", 20000, "--packets", 5000).stdout


@pytest.mark.long
def test_an_older_sqlite_fails_the_start(monkeypatch, make_node):
    use_sqlite(monkeypatch, "3.36")
    node = make_node().launch()
    assert node.wait(60) == 78
    assert "SQLite 3.37" in node.log() and "has 3.36" in node.log()


@pytest.mark.long
@pytest.mark.parametrize("version", ["7.81", "8.14"])
def test_the_http_client_compiles_with_the_headers_of_libcurl(version):
    """These are the versions of Ubuntu 22.04 and Debian 13."""
    headers = conda_file(f"libcurl={version}", "include/curl/curl.h", "--no-deps").parents[1]
    run("swiftc", "-typecheck", "-warnings-as-errors", "-package-name", "downpour",
        "-I", ROOT / "Sources/Base/C/CCurl", "-Xcc", f"-I{headers}",
        *ROOT.glob("Sources/Base/HTTPCalls/*.swift"))


def test_the_check_before_a_build_names_each_library_that_is_too_old(directory):
    def check(**versions):
        for module, version in versions.items():
            (directory / f"{module}.pc").write_text(
                f"Name: {module}\nDescription: a test\nVersion: {version}\n")
        return run(ROOT / "topology/check-system", env={"PKG_CONFIG_PATH": str(directory)},
                   check=False)

    assert check(sqlite3="3.37.2", libcurl="7.81.0").returncode == 0
    old = check(sqlite3="3.31.1", libcurl="7.68.0")
    assert old.returncode == 69
    assert "SQLite 3.37" in old.stderr and "3.31.1" in old.stderr
    assert "libcurl 7.81" in old.stderr and "7.68.0" in old.stderr


@pytest.mark.parametrize(("ci", "absent", "asked"), [
    ("", "chromium-headless-shell|jq", ["jq"]),
    ("", "chromium-headless-shell", []),
    ("true", "chromium-headless-shell|jq", ["jq", "chromium-headless-shell"]),
])
def test_a_tool_that_apt_lacks_is_left_out_except_in_ci(directory, ci, absent, asked):
    stand_ins = {
        "dpkg-query": f"case $4 in {absent}) exit 1 ;; esac; echo installed",
        "apt-cache": "echo ' dpkg | 1 | main'; echo ' jq | 1 | main'",
        "apt-get": 'echo "apt-get $*"',
        "sudo": 'exec "$@"',
        # The script must not change this machine's policy for daemons.
        "tee": "cat", "chmod": "true", "rm": "true",
    }
    for name, script in stand_ins.items():
        (directory / name).write_text(f"#!/bin/sh\n{script}\n")
        (directory / name).chmod(0o755)
    said = run(ROOT / "topology/install-packages", "journeys",
               env={"CI": ci, "PATH": f"{directory}:{os.environ['PATH']}"}).stderr
    assert said.partition(" install ")[2].split() == asked
    assert ("no package chromium-headless-shell" in said) == (not ci)


@pytest.mark.parametrize(("ci", "status", "word"), [("", 0, "SKIPPED"), ("true", 1, "ERROR")])
def test_a_case_without_its_tool_is_named_and_fails_in_ci(directory, ci, status, word):
    here = Path(__file__).parent
    shutil.copy(here / "pytest.ini", directory)
    (directory / "test_a.py").write_text(
        "import pytest, servers\n"
        "@pytest.fixture(scope='module')\n"
        "def tool(): servers.program('no-such-tool')\n"
        "def test_first(tool): pass\n"
        "def test_second(tool): pass\n")
    result = run(sys.executable, "-m", "pytest", "-p", "missing_tools", cwd=directory, check=False,
                 env={"CI": ci, "PYTHONPATH": str(here), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"})
    assert result.returncode == status, result.stdout + result.stderr
    for case in ("first", "second"):
        _, _, rest = result.stdout.partition(f"{word} test_a.py::test_{case} - ")
        assert "no-such-tool is not installed" in rest.partition("\n")[0], result.stdout
