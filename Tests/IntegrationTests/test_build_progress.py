"""The progress that the quickstart shows during its first build."""

import re
import subprocess

from node import ROOT

SCRIPT = ROOT / "topology/build-progress"


def shown(output):
    return subprocess.run([SCRIPT, "0"], input=output, text=True, capture_output=True,
                          check=True).stdout.splitlines()


def test_a_module_counts_once_and_by_its_weight():
    lines = shown("[1/9] Compiling Locks A.swift\n[2/9] Compiling Simulator A.swift\n"
                  "[3/9] Compiling Simulator B.swift\n[4/9] Compiling Pools A.swift\n")
    small, large, again = (int(re.match(r" +(\d+) %", line)[1]) for line in lines[-4:-1])
    assert small < 2 and large > 5 and again == large
    assert "min left" in lines[-1]


def test_errors_pass_through_even_without_a_last_line_break():
    lines = shown("Fetching a package\nA.swift:1:1: error: 100% wrong\nerror: fatalError")
    assert [line for line in lines if " % after " not in line] == [
        "A.swift:1:1: error: 100% wrong", "error: fatalError"]


def test_a_warning_about_a_dependency_is_left_out():
    lines = shown("warning: 'swift-log': found 1 file(s) which are unhandled; explicitly declare\n"
                  "    /src/.build/checkouts/swift-log/Sources/CMakeLists.txt\nwarning: ours\n")
    assert [line for line in lines if " % after " not in line] == ["warning: ours"]


def test_every_weight_is_of_a_module_that_exists():
    ours = set(re.findall(r'"(\w+)"', (ROOT / "Package.swift").read_text()))
    indirect = {"AsyncAlgorithms", "_NIOFileSystem"}
    assert set(re.findall(r"\[(\w+)\]=\d", SCRIPT.read_text())) - ours == indirect
