"""Prints a row for each feature, with both sizes side by side.

    servers µs, MariaDB µs  The CPU of the nodes and the shop, and of the database, above idle.
    statements, rows read   From MariaDB's slow log, without what idle servers send. Batches and
                            caches make them fractions.
    client µs               The CPU of the client's process, after a warm-up.
    peer µs                 The CPU of Redis, which syncs each write and beside three nodes waits
                            for one replica; or of MariaDB for one query. The peers do less.

The report ends with the rows whose rows read grow by more than half, each with the statement that
adds most. At a small size that includes lists whose first page is not full yet.
"""

from dataclasses import dataclass

from .meter import Usage

# Rows read grow if they rise by this factor, and by this many for one call.
GROWTH, LEAST_ROWS = 1.5, 5


@dataclass(frozen=True)
class Sample:
    usage: Usage
    calls: int

    def micros(self, *kinds: str) -> float:
        return sum(self.usage.seconds.get(kind, 0) for kind in kinds) * 1e6 / self.calls

    @property
    def statements(self) -> float:
        return self.usage.statements.total() / self.calls

    @property
    def rows(self) -> float:
        return self.usage.rows.total() / self.calls


# By interface and name, a sample for each size.
Results = dict[tuple[str, str], list[Sample]]


def peer(results: Results, name: str) -> str:
    for interface, title, kind in ("redis", "Redis", "Redis"), ("sql", "SQL", "MariaDB"):
        if samples := results.get((interface, name)):
            return f"{title} " + " / ".join(f"{one.micros(kind):.0f}" for one in samples)
    return ""


def growing_statement(small: Sample, large: Sample) -> str | None:
    """Only statements of both samples count, since rare background work can fall into one."""
    rows = {shape: (small.usage.rows[shape] / small.calls, large.usage.rows[shape] / large.calls)
            for shape in small.usage.statements & large.usage.statements}
    before, after = (sum(pair[size] for pair in rows.values()) for size in (0, 1))
    if after <= max(GROWTH * before, before + LEAST_ROWS):
        return None
    return max(rows, key=lambda shape: rows[shape][1] - rows[shape][0])


def show(results: Results, nodes: int, sizes: list[int]) -> None:
    print(f"\n## {nodes} node{'s' * (nodes > 1)}, at {sizes[0]} / {sizes[1]} orders\n\n"
          "| interface | call | servers µs | MariaDB µs | statements | rows read | client µs "
          "| peer µs |\n" + "|---" * 8 + "|")
    growing = []
    for (interface, name), samples in results.items():
        if interface in ("redis", "sql") or len(samples) != 2:
            continue
        cells = [" / ".join(pair) for pair in zip(*(
            (f"{one.micros('servers'):.0f}", f"{one.micros('MariaDB'):.0f}",
             f"{one.statements:.1f}", f"{one.rows:.1f}") for one in samples))]
        client = " / ".join(f"{one.micros('client'):.0f}" for one in samples
                            if "client" in one.usage.seconds)
        print("|", " | ".join([interface, f"`{name}`", *cells, client, peer(results, name)]), "|")
        if statement := growing_statement(*samples):
            growing.append(f"- {interface} `{name}`, {cells[3]}: `{statement}`")
    print("\nRows read that grow with the size, and the statement that adds most:\n")
    print(*growing or ["None."], sep="\n", flush=True)
