"""A whole show on real nodes under pairs of faults, compared with what its clients were told.

A seed fixes the faults, their nodes and the show's choices, but not how the processes interleave.
"""

import contextlib
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from random import Random

import pytest

from chaos_checks import Checks
from chaos_faults import (Blackout, CutFromPeers, DatabaseDenied, DatabaseFull, DatabaseLock,
                          DatabaseSlow, EtcdHang, Fault, Grow, Kill, Pause, Shrink, Stop)
from chaos_operator import Operator
from chaos_schedule import SEEDS, pairs_of, play
from chaos_show import Show, expect
from chaos_site import Site
from node import SEED, Node
from servers import MariaDB, Redis
from test_namespaces import Network, inside, ip, maria, network  # noqa: F401


@pytest.fixture
def site(directory: Path, make_node: Callable[..., Node],
         network: Network, maria: MariaDB) -> Iterator[Site]:  # noqa: F811
    """The test, with its threads and commands, is in the hub, and reaches only its own servers."""
    ip("-n", network.hub, "link", "set", "lo", "up")
    redis = Redis(directory / "redis", 6379,
                  ["--bind", "127.0.0.1", network.middle, "--protected-mode", "no"])
    site = Site(directory, make_node, network, maria, redis)
    with inside(network.hub), site.cleanup:
        site.cleanup.callback(redis.kill)
        redis.start()
        yield site


@contextlib.contextmanager
def running_show(site: Site, seed: int, nodes: int) -> Iterator[Operator]:
    """The show runs during the block, and is checked after it."""
    site.note(f"seed {seed}, {nodes} nodes")
    for name in [site.add() for _ in range(nodes)]:
        site.launch(name)
    with contextlib.closing(Show(site, seed)) as show:
        operator = Operator(show)
        operator.await_health()
        show.complete("the probes", operator.prepare)
        show.begin()
        yield operator
        show.end()
        site.note(f"the show has ended after {dict(show.turns)}")
        Checks(show).run()
        site.note("everything agrees with the ledger")


@pytest.mark.load
def test_a_short_show_survives_a_pair_of_faults(site: Site) -> None:
    with running_show(site, seed=0, nodes=4) as operator:
        play((Kill, Blackout), operator, Random(0))


@pytest.mark.long
@pytest.mark.load
@pytest.mark.parametrize("place", range(SEEDS))
def test_a_show_survives_pairs_of_faults(site: Site, place: int) -> None:
    seed = (SEED - 1) * SEEDS + place
    pairs, random = pairs_of(seed), Random(seed)
    # Eleven nodes open their links on demand. At least three nodes remain of a small cluster.
    nodes = 11 if place % 6 == 5 else max(4, 3 + sum(Shrink in pair for pair in pairs))
    with running_show(site, seed, nodes) as operator:
        for pair in pairs:
            play(pair, operator, random)


@pytest.mark.long
@pytest.mark.load
@pytest.mark.parametrize("other", [Kill, Stop, Pause, Grow, Shrink])
def test_a_show_survives_a_fault_while_etcd_hangs(site: Site, other: type[Fault]) -> None:
    site.use_etcd()
    with running_show(site, SEED, nodes=4) as operator:
        play((other, EtcdHang), operator, Random(SEED))


@pytest.mark.long
@pytest.mark.load
@pytest.mark.parametrize("other", [Kill, Pause])
@pytest.mark.parametrize("sickness", [DatabaseLock, DatabaseFull, DatabaseDenied, DatabaseSlow])
def test_a_show_survives_a_fault_while_the_database_is_sick(
        site: Site, sickness: type[Fault], other: type[Fault]) -> None:
    with running_show(site, SEED, nodes=4) as operator:
        play((other, sickness), operator, Random(SEED))


@pytest.mark.long
@pytest.mark.load
def test_a_node_that_is_cut_off_takes_no_shard_when_the_arbiter_returns(site: Site) -> None:
    with running_show(site, seed=0, nodes=4) as operator:
        cut = CutFromPeers(operator.show, "n4", Random(0))
        site.maria.kill()
        site.sick.add(cut.name)
        cut.begin()
        # The outage outlasts the wait of a node that hears only a minority.
        time.sleep(5)
        site.maria.start(creates_account=False)
        operator.await_service(cut, may_need_node=False)
        cut.end()
        site.sick.clear()
        operator.await_health()


@pytest.mark.long
def test_a_backup_with_a_full_disk_takes_over(site: Site) -> None:
    """It must first write to its disk that it has the only copy."""
    for name in [site.add(), site.add()]:
        site.launch(name)
    with contextlib.closing(Show(site, seed=0)) as show:
        Operator(show).await_health()
        site.fill_disk("n1")
        site.kill("n2")

        def leads_all() -> None:
            nodes = site.get("n1", "/v1/cluster").json()["nodes"]
            expect({one["name"]: one["shards"] for one in nodes}["n1"] == site.shards, nodes)
        show.wait("the takeover", leads_all)
