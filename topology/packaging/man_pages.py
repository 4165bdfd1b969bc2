"""Writes man pages from the program's own help: man_pages.py EXECUTABLE DIRECTORY

downpour(1) lists the commands. Each command has a page, with a section for each subcommand.
"""

import json
import os
import re
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

# A command or an argument, as in the output of ArgumentParser's --experimental-dump-help.
Entry = dict[str, Any]

ENVIRONMENT = {
    "DOWNPOUR_ADMIN_TOKEN, DOWNPOUR_ADMIN_READ_TOKEN": "The token that commands send to a node's "
    "admin API. With _FILE appended, the variable names a file that holds the token.",
    "DOWNPOUR_*": "The settings and secrets of a node. See downpour-node(1).",
}
FILES = {
    "/etc/downpour/topology.yaml": "The cluster of the systemd unit downpour@NAME.",
    "/etc/downpour/secrets.env": "The secrets of that unit. Only root should be able to read it.",
    "/etc/downpour/NAME.env": "Optional settings of the node NAME.",
    "/var/lib/downpour/NAME": "The journal and snapshots of the node NAME.",
    "/usr/share/downpour, /usr/local/share/downpour": "Examples of the first two files, and of "
    "files for load balancers.",
}
EXIT_STATUS = {
    "0": "Success.",
    "1": "A check failed, or the node rejected the command.",
    "2, 3, 4": "The simulator found a failure of correctness, a failure of liveness, or a trap.",
    "64": "The command line is wrong.",
    "65": "An input file is invalid, or a journal or store is damaged.",
    "69": "A node, database or Redis is unreachable.",
    "75": "Try later: for example, a port or data directory is in use.",
    "77": "Credentials were rejected.",
    "78": "A setting is invalid.",
}


def escape(text: str) -> str:
    """One line of text as roff, in ASCII."""
    text = text.replace("\\", r"\e").replace("-", r"\-").replace("'", r"\(aq").replace("`", r"\(ga")
    text = re.sub(r"[^\x00-\x7f]", lambda match: rf"\[u{ord(match[0]):04X}]", text)
    return r"\&" + text if text.startswith(".") else text


def paragraphs(text: str, macro: str = ".PP") -> Iterator[str]:
    """Keeps the line breaks and the indentation of a help text."""
    for paragraph in filter(None, text.strip().split("\n\n")):
        yield macro
        for number, line in enumerate(paragraph.splitlines()):
            if line.startswith(" "):
                yield from (".RS 4", escape(line.strip()), ".RE")
            else:
                yield from ([".br"] if number else []) + [escape(line)]


def definitions(title: str, terms: dict[str, str]) -> Iterator[str]:
    yield f".SH {title}"
    for term, meaning in terms.items():
        yield from (".TP", rf"\fB{escape(term)}\fR", escape(meaning))


def subcommands(command: Entry) -> list[Entry]:
    listed = command.get("subcommands", [])
    return [one for one in listed if one.get("shouldDisplay") and one["commandName"] != "help"]


def argument_lines(argument: Entry) -> Iterator[str]:
    names = [
        escape(("--" if name["kind"] == "long" else "-") + name["name"])
        for name in argument.get("names", [])
    ]
    words = [", ".join(rf"\fB{name}\fR" for name in names)] if names else []
    if argument["kind"] != "flag":
        words.append(rf"\fI{escape(argument['valueName'])}\fR")
    text = [argument.get("abstract", "")]
    if argument.get("allValues"):
        text.append(f"(values: {', '.join(argument['allValues'])})")
    if argument.get("defaultValue") and argument["kind"] != "flag":
        text.append(f"(default: {argument['defaultValue']})")
    yield from (".TP", " ".join(words), escape(" ".join(" ".join(text).split())) or r"\&")
    yield from paragraphs(argument.get("discussion", ""), ".IP")


def option_lines(command: Entry) -> Iterator[str]:
    section = None
    for argument in command.get("arguments", []):
        is_common = argument["kind"] == "flag" and argument["valueName"] in ("help", "version")
        if is_common or not argument["shouldDisplay"]:
            continue
        if argument.get("sectionTitle", section) != section:
            section = argument["sectionTitle"]
            yield f".SS {escape(section)}"
        yield from argument_lines(argument)


class Manual:
    """The pages of one executable."""

    def __init__(self, executable: str) -> None:
        self.executable = executable
        self.version = self.run("--version").strip()
        self.root: Entry = json.loads(self.run("--experimental-dump-help"))["command"]
        seconds = int(os.environ.get("SOURCE_DATE_EPOCH", time.time()))
        self.date = time.strftime("%Y-%m-%d", time.gmtime(seconds))

    def run(self, *arguments: str) -> str:
        return subprocess.check_output([self.executable, *arguments], encoding="utf-8")

    def usage(self, path: list[str]) -> str:
        """From --help, because the dump lacks the usage lines that commands write themselves."""
        text = self.run("help", *path).partition("USAGE:")[2].partition("\n\n")[0]
        return "\n.br\n".join(escape(line.strip()) for line in text.strip().splitlines())

    def head(self, name: str, command: Entry, path: list[str]) -> Iterator[str]:
        yield f'.TH {name.upper()} 1 {self.date} "Downpour {self.version}" "Downpour Manual"'
        yield from (".nh", ".ad l", ".SH NAME")
        yield rf"{escape(name)} \- {escape(command['abstract'])}"
        yield from (".SH SYNOPSIS", self.usage(path))

    def overview(self) -> Iterator[str]:
        yield from self.head("downpour", self.root, [])
        yield ".SH DESCRIPTION"
        yield from paragraphs(
            'One executable runs the nodes of a cluster and operates them. "downpour demo" runs '
            'a cluster under load, and "downpour init DIR" writes the files for one of your own.'
            "\n\nResults go to stdout, and logs to stderr. Every command takes --help."
        )
        commands = {
            f"downpour-{one['commandName']}(1)": one["abstract"] for one in subcommands(self.root)
        }
        yield from definitions("COMMANDS", commands)
        yield from definitions("ENVIRONMENT", ENVIRONMENT)
        yield from definitions("FILES", FILES)
        yield from definitions("EXIT STATUS", EXIT_STATUS)

    def sections(self, parent: Entry, path: list[str]) -> Iterator[str]:
        for command in subcommands(parent):
            own = [*path, command["commandName"]]
            yield from (f".SS {escape(' '.join(own))}", self.usage(own))
            yield from paragraphs(command.get("abstract", ""))
            yield from paragraphs(command.get("discussion", ""))
            yield from option_lines(command)
            yield from self.sections(command, own)

    def page(self, command: Entry) -> Iterator[str]:
        path = [command["commandName"]]
        yield from self.head(f"downpour-{path[0]}", command, path)
        for title, lines in {
            "DESCRIPTION": list(paragraphs(command.get("discussion", ""))),
            "OPTIONS": list(option_lines(command)),
            "COMMANDS": list(self.sections(command, path)),
        }.items():
            if lines:
                yield from (f".SH {title}", *lines)
        yield from (".SH SEE ALSO", r"\fBdownpour\fR(1)")

    def write(self, directory: Path) -> None:
        pages = {f"downpour-{one['commandName']}": self.page(one) for one in subcommands(self.root)}
        for name, lines in {"downpour": self.overview(), **pages}.items():
            (directory / f"{name}.1").write_text("\n".join(lines) + "\n", encoding="ascii")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    Manual(sys.argv[1]).write(Path(sys.argv[2]))
