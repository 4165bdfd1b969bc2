"""The archives in frozen_data/, which hold what each release has stored.

make_frozen_data.py and make_early_data.py pack them, and the files test_released_*.py open them.
"""

import json
import signal
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Literal

import providers
from cluster import Cluster
from coordination import insist
from node import Node, eventually
from provider_keys import Key
from releases import TODAYS
from shifted_clock import MINUTE_MS, ShiftedClock
from sinks import Receiver

FOLDER = Path(__file__).with_name("frozen_data")
SHARDS = 8
SINK = "webhook:shop"
SINGLE = ("node", "shop", "refund", "backup", "cars", "goods", "future")
# How long after its making an archive is opened, by the nodes' clocks.
PAUSE_MS = 2 * MINUTE_MS


@dataclass(frozen=True)
class Fixture:
    """A shape of `SINGLE` has one node. Others have three, with one store unless `own-files`."""

    shape: Literal[
        "node", "shop", "refund", "backup", "cluster", "regions", "own-files", "orders", "retired",
        "cars", "goods", "future", "spoiled", "mariadb",
    ]
    protocol: int

    @property
    def name(self) -> str:
        return f"{self.shape}-{self.protocol}"

    @property
    def archive(self) -> Path:
        return FOLDER / f"{self.name}.tar.xz"


FIXTURES = [
    *(Fixture("node", protocol) for protocol in (20, 24)),
    *(Fixture("cluster", protocol) for protocol in (11, 16, 19, 20, 21, 22, 23, 24, 25, 26)),
    *(Fixture("regions", protocol) for protocol in (20, 25)),
    *(Fixture("own-files", protocol) for protocol in (20, 25, 26)),
]
SHOP = Fixture("shop", 19)
ORDERS = [Fixture("orders", protocol) for protocol in (25, 26)]
RETIRED = Fixture("retired", 26)
LONG_REFUND = Fixture("refund", 25)
BACKUPS = [Fixture("backup", protocol) for protocol in (25, 26)]
# The executables of 0.1.0 with wallets and of 0.2.0 have made these themselves.
CARS, GOODS = Fixture("cars", 16), Fixture("goods", 19)
FUTURE, SPOILED = Fixture("future", 16), Fixture("spoiled", 16)
MARIADB = Fixture("mariadb", 16)
EARLY_BACKUPS = [Fixture("backup", protocol) for protocol in (16, 19)]
EARLY = [CARS, GOODS, FUTURE, SPOILED, MARIADB, *EARLY_BACKUPS]
# The provider of the node of `GOODS`.
PLAY_MONEY = {
    "DOWNPOUR_PAYMENT_PROVIDERS": '{"demo": {"format": "demo", "url": "http://127.0.0.1"}}'
}


class ShiftedWeChatPay(providers.WeChatPay):
    """It signs by the nodes' clock."""

    def __init__(self, shift_ms: int) -> None:
        super().__init__()
        self.shift_ms = shift_ms

    def signed(self, text: str, age: int = 0, key: Key | None = None) -> dict[str, str]:
        return super().signed(text, age - self.shift_ms // 1000, key)


class Site:
    """The nodes of a fixture, on the ports that are free now."""

    def __init__(self, fixture: Fixture, directory: Path, make_node: Callable[..., Node]) -> None:
        self.fixture, self.directory, self.cluster = fixture, directory, None
        if fixture.shape in SINGLE:
            self.nodes = [make_node("--cores", 1, "--shards", SHARDS, env={})]
        else:
            shape = {
                "cluster": {"replicas": 2},
                "orders": {"replicas": 2},
                "retired": {"replicas": 2},
                "spoiled": {"replicas": 2},
                "mariadb": {"replicas": 2},
                "regions": {"arbiter": "store", "regions": {"n2": "east"}},
                "own-files": {},
            }[fixture.shape]
            self.cluster = Cluster(directory, make_node, cores=1, shards=SHARDS, **shape)
            self.nodes = list(self.cluster.nodes.values())
        self.set({"DOWNPOUR_SEGMENT_BYTES": str(1 << 20)})

    @property
    def stores(self) -> list[list[Node]]:
        """The nodes of each store."""
        if self.fixture.shape == "own-files":
            return [[node] for node in self.nodes]
        return [self.nodes]

    def set(self, settings: dict[str, str]) -> None:
        for node in self.nodes:
            node.env |= settings

    def connect(self, wechat: providers.WeChatPay, receivers: list[Receiver]) -> None:
        """Gives the nodes a payment provider, and those of each store a sink for timers."""
        self.set(providers.settings(wechat))
        for nodes, receiver in zip(self.stores, receivers, strict=True):
            for node in nodes:
                node.env |= {name: f"{line} events=timer.*" for name, line in receiver.env.items()}

    def await_protocol(self, protocol: int) -> None:
        for name in self.cluster.names if self.cluster else []:
            eventually(lambda name=name: self.cluster.seen_by(name)["protocol"] == protocol)

    def call(self, *words: object) -> Any:
        return insist(self.nodes, *words)

    def start(self) -> None:
        if self.cluster:
            self.cluster.start().wait_settled()
        else:
            self.nodes[0].start()

    def stop(self) -> None:
        for node in self.nodes:
            node.signal(signal.SIGTERM)
        assert [node.wait(120) for node in self.nodes] == [0] * len(self.nodes)

    def kill(self) -> None:
        for node in self.nodes:
            node.signal(signal.SIGKILL)
        for node in self.nodes:
            node.wait()

    def unpack(self) -> dict[str, Any]:
        """Returns what the maker recorded, and sets the nodes' clocks to soon after that."""
        # Debian 12's Python lacks the filters of tarfile.
        subprocess.run(
            ["tar", "--no-same-owner", "-xf", self.fixture.archive, "-C", self.directory],
            check=True,
        )
        recorded = json.loads((self.directory / "recorded.json").read_text())
        self.shift_ms = recorded["madeMs"] + PAUSE_MS - int(time.time() * 1000)
        self.clock = ShiftedClock(self.directory, "wall", self.shift_ms)
        self.set(self.clock.env)
        return recorded


def thaw(
    fixture: Fixture,
    directory: Path,
    make_node: Callable[..., Node],
    settings: dict[str, str] | None = None,
) -> tuple[Site, dict[str, Any]]:
    """The running nodes of an archive, without a provider or a sink, and what was recorded."""
    site = Site(fixture, directory, make_node)
    recorded = site.unpack()
    site.set(settings or {})
    site.start()
    site.await_protocol(TODAYS)
    return site, recorded
