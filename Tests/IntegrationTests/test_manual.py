"""Keeps the manual true: runs its examples, follows its links, and compares its references with
the program.

An example is a fenced block of type `console`. A line that begins with `$ ` is a command, `> `
continues it, and other lines are its output, in which `…` matches any text. All examples of a page
run in one bash, with the documented ports replaced by free ones and /tmp by a fresh directory.
"""

import contextlib
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import time
from dataclasses import dataclass, field
from pathlib import Path

import pytest

from cluster import free_block
from node import BINARY, ROOT, clean_environment, downpour, eventually

MANUAL = ROOT / "Sources/Manual"
PAGES = sorted(
    [ROOT / "README.md"]
    + [
        page
        for folder in ("Sources", "Tests", "topology", "simulator", "bench")
        for page in (ROOT / folder).rglob("*.md")
    ]
)
# Their examples need several machines, which test_deploy_guide.py has.
DEPLOY_GUIDE = MANUAL / "operating/Deploying.md"
EVENING_GUIDE = MANUAL / "operating/BigEvening.md"
# Their examples need a provider, which test_wallets_payouts.py has.
PAYOUT_GUIDES = [MANUAL / "guides/Payouts.md", MANUAL / "guides/PayoutsChinese.md"]
FENCE = re.compile(r"^ *```(\w*)\n(.*?)^ *```$", re.MULTILINE | re.DOTALL)
PORT = re.compile(r"\b76[0-4][0-3]\b")
PATIENCE_SECONDS = 60
CHINESE_PAGES = [page for page in PAGES if page.name.endswith("Chinese.md")]

# Stands in for `downpour` on the PATH, so that no example reaches a default port.
WRAPPER = """#!/bin/sh
case " $* " in
*" --topology "* | *" --admin "* | " topology "* | " token "* | " init "* | " market "*) ;;
" node "*) set -- "$@" --http 127.0.0.1:7600 --resp 127.0.0.1:7601 --admin 127.0.0.1:7603 ;;
*) set -- "$@" --admin 127.0.0.1:7603 ;;
esac
"""


@dataclass
class Step:
    command: str
    output: list[str] = field(default_factory=list)

    def matches(self, text):
        parts = "\n".join(self.output).split("…")
        return re.fullmatch(".*".join(map(re.escape, parts)), text.strip(), re.DOTALL) is not None


def steps_of(page):
    steps = []
    for kind, block in FENCE.findall(page.read_text()):
        for line in block.splitlines() if kind == "console" else []:
            if line.startswith("$ "):
                steps.append(Step(line[2:]))
            elif line == ">" or line.startswith("> "):
                steps[-1].command += "\n" + line[2:]
            else:
                steps[-1].output.append(line)
    return steps


class Shell:
    """A bash in a copy of the repository's examples, whose processes all end with it."""

    patience_seconds = PATIENCE_SECONDS

    def __init__(self, directory):
        self.directory = directory
        self.first_port = free_block(44)
        for name in ("bin", "tmp", "topology/examples"):
            (directory / name).mkdir(parents=True)
        for file in (ROOT / "topology/examples").glob("*.yaml"):
            (directory / "topology/examples" / file.name).write_text(self.local(file.read_text()))
        wrapper = directory / "bin/downpour"
        wrapper.write_text(self.local(WRAPPER) + f'exec {shlex.quote(str(BINARY))} "$@"\n')
        wrapper.chmod(0o755)
        path = f"{wrapper.parent}:{Path(sys.executable).parent}:{os.environ['PATH']}"
        self.process = subprocess.Popen(
            ["bash", "--norc"],
            stdin=subprocess.PIPE,
            text=True,
            cwd=directory,
            env=clean_environment({"PATH": path, "no_proxy": "127.0.0.1"}),
            start_new_session=True,
        )

    def local(self, text):
        """Replaces the documented ports and /tmp with this shell's own."""
        text = PORT.sub(lambda port: str(self.first_port + int(port[0]) - 7600), text)
        return text.replace("/tmp/", f"{self.directory}/tmp/")

    def run(self, command):
        """Returns the command's exit status, stdout and stderr."""
        out, errors, status = (self.directory / name for name in ("out", "errors", "status"))
        for file in (out, errors, status):
            file.unlink(missing_ok=True)
        self.process.stdin.write(
            f"{{ {self.local(command)}\n}} </dev/null >{out} 2>{errors}; echo $? >{status}\n"
        )
        self.process.stdin.flush()
        code = eventually(status.read_text, self.patience_seconds, f"the end of `{command}`")
        return int(code), out.read_text(), errors.read_text()

    def logs(self):
        files = [*self.directory.glob("tmp/*.log"), *self.directory.glob("tmp/*/*.log")]
        return "".join(f"\n{file.name}:\n{file.read_text()[-2000:]}" for file in files)

    def close(self):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.communicate()


def name_of(page):
    return str(page.relative_to(ROOT))


@pytest.mark.parametrize(
    "page",
    [page for page in PAGES
     if steps_of(page) and page not in [DEPLOY_GUIDE, EVENING_GUIDE, *PAYOUT_GUIDES,
                                        *CHINESE_PAGES]],
    ids=name_of,
)
def test_the_examples_print_what_the_page_shows(page, directory):
    with contextlib.closing(Shell(directory)) as shell:
        run_steps(shell, steps_of(page))


def test_the_chinese_examples_are_the_english_ones_which_run():
    for page in filter(steps_of, CHINESE_PAGES):
        english = re.search(r"<!-- checked against (\S+)", page.read_text())[1]
        assert steps_of(page) == steps_of(page.parent / english), name_of(page)


def run_steps(shell, steps):
    for step in steps:
        deadline = time.monotonic() + PATIENCE_SECONDS
        status, out, errors = shell.run(step.command)
        # A reader types more slowly than a node starts, fails over or fills its store, so a
        # command whose output is shown may be repeated.
        while step.output and not step.matches(out) and time.monotonic() < deadline:
            time.sleep(0.2)
            status, out, errors = shell.run(step.command)
        report = f"$ {step.command}\n{out}{errors}{shell.logs()}"
        if step.output:
            assert step.matches(out), report + "\nexpected:\n" + "\n".join(step.output)
        else:
            assert (status, out) == (0, ""), report


def prose(page):
    return FENCE.sub("", page.read_text())


def anchors(page):
    """The fragments that GitHub makes of a page's headings."""
    headings = re.findall(r"^#+ (.*)", prose(page), re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


def test_every_link_leads_to_a_file_and_heading():
    broken = []
    for page in PAGES:
        text = re.sub(r"`[^`\n]*`", "", prose(page))
        for link in re.findall(r'(?:\]\(|<img src=")([^)"\s]+)', text):
            if "://" in link:
                continue
            path, _, fragment = link.partition("#")
            target = page.parent / path if path else page
            if not target.exists() or (fragment and fragment not in anchors(target)):
                broken.append(f"{name_of(page)}: {link}")
    assert not broken, "\n".join(broken)


def test_the_readme_leads_to_the_index_which_lists_every_page_of_the_manual():
    index = MANUAL / "README.md"
    assert f"({name_of(index)})" in (ROOT / "README.md").read_text()
    listed = set(re.findall(r"\]\((\w+/\w+\.md)[)#]", index.read_text()))
    assert listed == {str(page.relative_to(MANUAL)) for page in MANUAL.glob("*/*.md")}


@pytest.mark.long
@pytest.mark.load
def test_the_demo_prints_the_lines_that_the_readme_shows():
    def without_figures(text):
        return re.sub(r"\d[\d,.]*", "0", text).splitlines()

    [shown] = [block for _, block in FENCE.findall((ROOT / "README.md").read_text())
               if block.startswith("Red packet rain")]
    result = downpour("demo", "--users", 2000, "--packets", 1000, "--viewers", 0, "--rate", 1000,
                      timeout=300)
    assert result.returncode == 0, result.stdout + result.stderr
    printed = iter(without_figures(result.stdout))
    assert all(line in printed for line in without_figures(shown)), result.stdout


def test_the_readmes_figures_are_those_of_the_measurements():
    def rates(page):
        rows = [re.findall(r"\| (([\d,]+) \(p99 .*?\))", row) for row in prose(page).splitlines()]
        return [row for row in rows if row]

    shown, measured = rates(ROOT / "README.md"), rates(MANUAL / "reference/Measurements.md")
    assert len(shown) == 4 and all(row in measured for row in shown)
    assert rates(MANUAL / "start/Chinese.md") == shown
    first_screen = prose(ROOT / "README.md").partition("\n## ")[0]
    assert all(rate in first_screen for _, rate in shown[0])


def test_the_index_leads_to_the_shop_whose_index_lists_its_pages():
    index = MANUAL / "guides/Shop/README.md"
    assert "(guides/Shop/README.md)" in (MANUAL / "README.md").read_text()
    pages = {page.name for page in index.parent.glob("*.md")} - {index.name}
    assert pages == set(re.findall(r"\]\((\w+\.md)\)", index.read_text()))


def test_the_upgrade_notes_are_for_this_version():
    version = downpour("--version").stdout.strip()
    assert f"| {version}, this one |" in (MANUAL / "operating/Upgrading.md").read_text()


def first_cells(page, pattern):
    """What `pattern` matches at the start of the first cell of a table's rows."""
    return set(re.findall(rf"^\| `({pattern})[` ]", (MANUAL / page).read_text(), re.MULTILINE))


def test_the_reference_has_exactly_the_commands_of_the_node(resp):
    served = {str(command[0]).upper() for command in resp.call("COMMAND")}
    page = (MANUAL / "reference/Commands.md").read_text()
    entries = set(re.findall(r"^### ([A-Z.]+)(?: [A-Z-]+)?$", page, re.MULTILINE))
    assert entries | first_cells("reference/Commands.md", "[A-Z]+") == served


def test_the_reference_has_exactly_the_flags_of_the_node():
    options = downpour("node", "--help").stdout.partition("USAGE:")[2]
    flags = set(re.findall(r"^  (--[a-z-]+)", options, re.MULTILINE)) - {"--version"}
    assert first_cells("reference/Settings.md", "--[a-z-]+") == flags


def test_the_reference_has_exactly_the_subcommands():
    listing = downpour("--help").stdout.partition("SUBCOMMANDS:")[2]
    subcommands = set(re.findall(r"^  ([a-z]+)  ", listing, re.MULTILINE))
    cells = re.findall(r"^\| (`.*?) \|", (MANUAL / "reference/CommandLine.md").read_text(), re.M)
    assert set(re.findall(r"`([a-z]+)`", " ".join(cells))) == subcommands


def test_the_reference_has_every_metric_of_a_node(shared, directory):
    page = MANUAL / "reference/Metrics.md"
    copy = shutil.copy(page, directory)
    subprocess.run([sys.executable, MANUAL / "tools/metrics", copy], check=True)
    assert Path(copy).read_text() == page.read_text(), "run Sources/Manual/tools/metrics"

    rows = re.findall(r"\| `(downpour_\w+)\S* \| (\w+) \| (.*) \|\n", page.read_text())
    listed = {(name, text.replace("`", ""), kind) for name, kind, text in rows}
    scrape = shared.request("GET", "/metrics", listener="admin").body.decode().replace("`", "")
    served = set(re.findall(r"^# HELP (\w+) (.*)\n# TYPE \w+ (\w+)", scrape, re.MULTILINE))
    assert "downpour_ready" in {name for name, _, _ in served}
    assert served - listed == set()


def check_chinese(manual, *arguments):
    return subprocess.run([sys.executable, manual / "tools/chinese", *arguments],
                          capture_output=True, text=True, check=False)


def test_no_english_page_has_changed_since_its_chinese_one_was_checked():
    result = check_chinese(MANUAL)
    assert result.returncode == 0, result.stdout + result.stderr


def test_a_changed_english_page_is_noticed_until_the_check_is_recorded(directory):
    shutil.copytree(MANUAL / "tools", directory / "tools")
    (directory / "Rain.md").write_text("# Rains\n")
    (directory / "RainChinese.md").write_text("# 红包雨\n")
    for text in ("# Rains\n", "# Rains\n\nA new rule.\n"):
        (directory / "Rain.md").write_text(text)
        result = check_chinese(directory)
        assert result.returncode == 1 and "--record RainChinese.md" in result.stdout
        assert check_chinese(directory, "--record", "RainChinese.md").returncode == 0
        assert check_chinese(directory).returncode == 0
