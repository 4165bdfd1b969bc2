"""What Tests/run prints, in a copy of the scripts with stand-ins for the compiler and the tests."""

import os
import shutil
import subprocess
import sys

import pytest

from node import ROOT
from sandbox import run

UNIT = ["--domain", "coordination", "--only", "unit"]
INTEGRATION = ["--domain", "coordination", "--only", "integration"]
NOISE = """for n in $(seq 2000); do
    echo "◇ Test \\"noise $n\\" started."; echo "✔ Test \\"noise $n\\" passed after 0.1 seconds."
done"""
CASE = '<testcase classname="TimersTests.CronTests" name="{}" time="0.1" {}'
PASSED = CASE.format("passes()", "/>")
FAILED = CASE.format("fails(day:)", '><failure message="&#27;" /></testcase>')


class Checkout:
    def __init__(self, root):
        self.root = root
        for folder in ("Tests", "topology", "Tests/IntegrationTests"):
            (root / folder).mkdir()
        for path in [*ROOT.glob("Tests/*"), *ROOT.glob("topology/*")]:
            if path.is_file():
                shutil.copy(path, root / path.relative_to(ROOT))
        tests = root / "Tests/IntegrationTests"
        for name in ("cpu_time.py", "pytest.ini", "selection.py", "passed_files.py",
                     "journeys.txt"):
            shutil.copy(ROOT / "Tests/IntegrationTests" / name, tests)
        (tests / "conftest.py").write_text(
            'pytest_plugins = ["selection", "passed_files", "cpu_time"]\n')
        for name in ("Package.swift", "README.md", "Sources", "bench", "simulator"):
            (root / name).touch()
        self.script(".build-venv/bin/pytest", "PYTEST_DISABLE_PLUGIN_AUTOLOAD=1 "
                    f'exec {sys.executable} -m pytest -p xdist.plugin "$@"')
        for path in (tests / "requirements.txt", root / ".build-venv/lists",
                     root / ".build-venv/requirements.txt.installed"):
            path.touch()
        if sys.pycache_prefix:
            (root / ".build-venv/bytecode").symlink_to(sys.pycache_prefix)
        self.script("bin/swiftc", "true")
        self.compiler("seq -f '[%g/900] Compiling Timers' 900")

    def script(self, name, text):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"#!/bin/bash\n{text}\n")
        path.chmod(0o755)

    def compiler(self, text):
        self.script("bin/swift", f'[[ $1 != --version ]] || exec echo "Swift version 6.3"\n{text}')

    def swift_tests(self, text, *cases, status=0):
        report = f"<testsuites>{''.join(cases)}</testsuites>" if cases else ""
        self.script(".build/debug/downpourPackageTests.xctest",
                    f"{NOISE}\n{text}\necho '{report}' >\"${{@: -1}}\"\nexit {status}")

    def run(self, *options):
        env = {"PATH": f"{self.root}/bin:{os.environ['PATH']}", "DOWNPOUR_BINARY": "/bin/true",
               "DOWNPOUR_PREVIOUS_BINARY": "/bin/true"}
        result = run(self.root / "Tests/run", "--no-install", *options, env=env, check=False)
        assert result.stderr == ""
        assert "noise" not in result.stdout and "Compiling" not in result.stdout
        return result.returncode, result.stdout.splitlines()

    def log(self, name):
        return (self.root / ".build/test-logs/latest" / name).read_text()


@pytest.fixture
def checkout(directory):
    return Checkout(directory)


def repeat_command(lines):
    [line] = [one for one in lines if one.startswith("To repeat it: ")]
    return line.removeprefix("To repeat it: ")


def test_a_passing_run_prints_a_line_for_each_part_and_keeps_the_logs(checkout):
    checkout.swift_tests("", PASSED, PASSED, CASE.format("slow()", "><skipped /></testcase>"))
    status, lines = checkout.run(*UNIT)
    assert (status, lines[-1]) == (0, "2 passed, 0 failed") and len(lines) < 10
    assert any(one.startswith("unit tests ") and one.endswith("1 skipped") for one in lines)
    assert checkout.log("unit-tests.log").count("noise") == 4000


def test_a_failed_swift_test_is_shown_with_its_filter(checkout):
    issue = ['✘ Test "fails" recorded an issue at A.swift:1:1: Expectation failed', "↳ on Monday"]
    checkout.swift_tests(f"echo '{issue[0]}'; echo '{issue[1]}'; echo other noise; {NOISE}",
                         PASSED, FAILED, status=1)
    status, lines = checkout.run(*UNIT)
    assert (status, lines[-1]) == (1, "1 passed, 1 failed") and set(issue) < set(lines)
    assert repeat_command(lines).endswith(
        r"xctest --testing-library swift-testing --filter '^TimersTests.CronTests.fails\('")


@pytest.mark.parametrize(("output", "shown"), [
    ("A.swift:1: Fatal error: too late\n0 Cron.next()", "0 Cron.next()"),
    ('◇ Test "hangs" started.', 'did not end: "hangs"')])
def test_a_test_program_that_ends_without_a_report_counts_as_a_failure(checkout, output, shown):
    checkout.swift_tests(f"echo '{output}'", status=132)
    status, lines = checkout.run(*UNIT)
    assert (status, lines[-1]) == (132, "0 passed, 1 failed") and shown in lines
    assert "TimersTests" in repeat_command(lines)


def test_a_compiler_error_is_shown_once(checkout):
    error = ["/src/A.swift:3:5: error: no such name", " 3 | let a = b", "   | `- error: no name"]
    text = "\n".join(error)
    checkout.compiler(f"for n in 1 2; do echo '[1/9] Compiling A'; echo '{text}'; done; exit 1")
    status, lines = checkout.run(*UNIT)
    assert (status, lines[-1]) == (1, "0 passed, 1 failed")
    assert [one for one in lines if one in error] == error
    assert repeat_command(lines).endswith(f"./Tests/run --no-install {' '.join(UNIT)}")


def test_a_failure_in_the_background_fails_the_run(checkout):
    checkout.script("Tests/simulate", "echo a.yaml holds; echo b.yaml FAILED: seed 7; exit 1")
    status, lines = checkout.run("--only", "simulate")
    assert (status, lines[-1]) == (1, "1 passed, 1 failed")
    assert "b.yaml FAILED: seed 7" in lines and "a.yaml holds" not in lines


@pytest.mark.parametrize("status", [0, 3])
def test_the_tests_of_rules_run_beside_those_of_routes_and_still_count(checkout, status):
    checkout.script("Tests/simulate", "true")
    checkout.script(".build/release/AllocationTest", "true")
    checkout.script(".build/release/downpourPackageTests.xctest", f"""
        echo '<testsuites>{PASSED}</testsuites>' >"${{@: -1}}"
        [[ $* == *--skip* ]] || {{ [[ $* != *Market* ]] || touch routes-ran; exit 0; }}
        timeout 30 bash -c 'until [[ -e routes-ran ]]; do sleep 0.1; done' && exit {status}""")
    assert checkout.run("--only", "unit", "--only", "simulate")[0] == status


def test_a_failed_integration_test_is_shown_and_each_file_has_its_times(checkout):
    (checkout.root / "Tests/IntegrationTests/test_locks.py").write_text("""
import subprocess, sys, pytest
BUSY = "import time\\nwhile time.process_time() < 0.3: pass\\nprint(flush=True); time.sleep(600)"
@pytest.fixture(scope="session")
def server():
    with subprocess.Popen([sys.executable, "-c", BUSY], stdout=subprocess.PIPE) as process:
        yield process.stdout.readline()
        process.kill()
def test_passes(server): print("noise")
def test_skips(): pytest.skip("no such tool")
@pytest.mark.parametrize("text", ["a - b.c"])
def test_fails(text): assert not text, "the reason"
""")
    status, lines = checkout.run(*INTEGRATION, "--", "--numprocesses", "1")
    assert (status, lines[-1]) == (1, "1 passed, 1 failed")
    assert "  1 skipped: no such tool" in lines and any("the reason" in one for one in lines)
    again = subprocess.run(repeat_command(lines), shell=True, cwd=checkout.root, text=True,
                           capture_output=True, check=False)
    assert " 1 failed in " in again.stdout

    # The server still runs when its test ends.
    cases = [row.split("\t") for row in checkout.log("times-of-cases.tsv").splitlines()]
    assert cases[1][1] == "test_passes" and float(cases[1][3]) >= 0.25
    [_, [file, count, _, cpu]] = map(str.split, checkout.log("times-of-files.tsv").splitlines())
    assert (file, count) == ("test_locks.py", "3") and float(cpu) >= 0.25


@pytest.mark.long
def test_a_long_run_goes_on_with_the_files_that_have_not_passed_on_these_sources(checkout):
    tests = checkout.root / "Tests/IntegrationTests"
    ran, broken = checkout.root / "ran", checkout.root / "broken"
    for name in ("locks", "timers"):
        (tests / f"test_{name}.py").write_text(f"""
import os
def test_first(): open("{ran}", "a").write("{name} ")
def test_second(): assert "{name}" == "locks" or not os.path.exists("{broken}")
""")

    def files_of_a_run(expected_status):
        ran.write_text("")
        status, _ = checkout.run("--long", *INTEGRATION)
        assert status == expected_status
        return sorted(ran.read_text().split())

    broken.touch()
    assert files_of_a_run(1) == ["locks", "timers"]
    (checkout.root / "Package.swift").write_text("another product")
    assert files_of_a_run(1) == ["locks", "timers"]
    broken.unlink()
    assert files_of_a_run(0) == ["timers"]
    assert files_of_a_run(0) == ["locks", "timers"]


def test_the_progress_names_each_running_part(directory):
    for name, log in [("build", "[7/9] Compiling"), ("all-journeys", "....  [ 40%]\n..")]:
        (directory / f"{name}.running").touch()
        (directory / f"{name}.log").write_text(log)
    shown = run(ROOT / "Tests/summary", "progress", directory, 125).stdout
    assert shown == "  after 2 min: all journeys (40%), build (7/9)\n"
