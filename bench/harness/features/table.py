"""Reads the tables of rows, and compares them with the declarations.

A line is a name and its arguments, and an indented line continues it. Each caller runs the table
with subjects of its own, and all callers take a step together.

    +STOCK.CREATE sku=s~ units=9 price=<fen>
    STOCK.RESERVE sku=s~ user=u~ qty=1 request=a ?outcome=reserved >order
    ORDER.PAY order=<order> payment=p~

    ~                   The caller's own tag. `big`, `show` and `merchant:big` are the pools, the
                        room and the wallet that grow.
    <name>              A kept value, or one from the seed, such as <fen>; see lanes.py.
    >name, >name=a.0.b  Keeps a field of the reply.
    ?field=value        The reply must have this value; with ?field, any that is not empty. An
                        outcome such as `repeat` or `soldout` fails unless it is expected.
    +                   The step only prepares, and is repeated until its reply is as expected.
    !  *                The step is sent only once; only to a cluster.
    ws: resp: admin:    Another interface than the table's own.
    inbox:CODE address  Takes the next code that the shop has sent there.
    (word)              Tells two rows of one feature apart.
    @as @password       The user or token; a sign-in.
    @status             An expected error.
    @body               A file, with | between lines or as hex:….
    @json               Further fields as JSON.
"""

import shlex
from dataclasses import dataclass, field, replace
from pathlib import Path

from .declared import Program

FOLDER = Path(__file__).with_name("rows")
# Each part's file, and the interface of the rows that name none.
TABLES = {"resp": ("commands", "resp"), "admin": ("commands", "admin"),
          "phones": ("phones", "http"), "console": ("console", "admin"), "shop": ("shop", "shop"),
          "peers": ("peers", "redis")}


@dataclass
class Step:
    section: str
    interface: str
    name: str
    is_measured: bool
    # It is sent once, and all callers share what it keeps.
    is_single: bool
    needs_cluster: bool
    variant: str = ""
    words: list[str] = field(default_factory=list)
    arguments: dict[str, str] = field(default_factory=dict)
    # A path in the reply, and its value; an empty value stands for any that is not empty or 0.
    expected: dict[str, str] = field(default_factory=dict)
    # A variable, and the path of its value in the reply.
    kept: dict[str, str] = field(default_factory=dict)


def parse(line: str, section: str, interface: str) -> Step:
    head, *tokens = shlex.split(line)
    marks = head[:len(head) - len(head.lstrip("+!*"))]
    named, _, name = head.removeprefix(marks).rpartition(":")
    step = Step(section, named or interface, name, "+" not in marks, "!" in marks, "*" in marks)
    for token in tokens:
        key, is_pair, value = token.partition("=")
        if token.startswith("("):
            step.variant = token
        elif token.startswith("?"):
            step.expected[key[1:]] = value
        elif token.startswith(">") and token != ">":
            step.kept[key[1:]] = value or key[1:]
        elif is_pair and key.lstrip("@").isidentifier():
            step.arguments[key] = value
        else:
            step.words.append(token)
    return step


def read(path: Path, interface: str) -> list[Step]:
    steps, section = [], ""
    for line in path.read_text().replace("\n  ", " ").splitlines():
        if line.startswith("## "):
            section = line[3:]
        elif line and not line.startswith("#"):
            steps.append(parse(line, section, interface))
    return steps


def read_all(folder: Path) -> dict[str, list[Step]]:
    return {part: read(folder / f"{name}.txt", interface)
            for part, (name, interface) in TABLES.items()}


def resolved(step: Step, part: str, program: Program) -> Step:
    """A step of commands.txt is measured only in its own interface's part, and a command without
    an admin route only in that of RESP."""
    if step.interface == "admin" and step.name in program.commands:
        if program.admin_name(step.name) not in program.admin:
            step = replace(step, interface="resp")
    if part in ("resp", "admin") and step.interface != part:
        return replace(step, is_measured=False)
    return step


def gaps(tables: dict[str, list[Step]], program: Program, folder: Path) -> list[str]:
    measured = set()
    for part, steps in tables.items():
        for step in (resolved(step, part, program) for step in steps):
            if step.is_measured and step.interface not in ("redis", "sql", "provider"):
                names = [step.name, *(two for one, two in zip(step.words, step.words[1:])
                                      if one == ";")]
                measured |= {f"{step.interface}:"
                             + (program.admin_name(name) if step.interface == "admin" else name)
                             for name in names}
    excused = {name for line in (folder / "unmeasured.txt").read_text().splitlines()
               if not line.startswith("#") for name in line.split()}
    features = program.features()
    return [*(f"{name} has no row" for name in sorted(features - measured - excused)),
            *(f"{name} is not declared" for name in sorted((measured | excused) - features)),
            *(f"{name} has a row, and is in unmeasured.txt" for name in sorted(measured & excused))]
