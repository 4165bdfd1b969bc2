"""Two of six nodes, a whole zone, fall silent while phones with the JavaScript client grab."""

import json
import os
import signal
import subprocess
import tempfile
from argparse import Namespace
from contextlib import ExitStack
from functools import partial
from pathlib import Path

from ..calls import insist
from ..cluster import Cluster, Location, all_cores
from ..database import database
from ..process import BenchError, die_with_parent
from ..rows import Context
from ..tokens import KEY
from .network import HOSTS, cut, direct_network, inside
from .setting import Figures

# The lost zone has the namespace b. The phones and the database are in a.
LOCATIONS = [Location(zone, HOSTS[space], is_public=True, network=partial(inside, space))
             for zone, space in (("z1", "a"), ("z2", "a"), ("lost", "b")) for _ in range(2)]
LOST = [node for node, location in enumerate(LOCATIONS) if location.zone == "lost"]


def lose_zone(cluster: Cluster, fault: str) -> None:
    if fault == "cut":
        cut()
        return
    for node in LOST:
        cluster.servers[node].process.send_signal(signal.SIGSTOP)


def play(cluster: Cluster, options: Namespace) -> Figures:
    plan = {"client": str(options.client), "key": KEY, "phones": options.phones,
            "url": cluster.url(0), "lost": [cluster.url(node) for node in LOST],
            "spreadMs": 1000 * options.spread, "limitMs": 1000 * options.limit}
    crowd = subprocess.Popen(
        ["node", Path(__file__).with_name("zone.mjs")], stdin=subprocess.PIPE,
        stdout=subprocess.PIPE, text=True, preexec_fn=die_with_parent,
        env={**os.environ, "PLAN": json.dumps(plan), "NODE_PATH": "/usr/share/nodejs"})
    with crowd:
        try:
            if not crowd.stdout or crowd.stdout.readline() != "ready\n":
                raise BenchError("the phones did not all join")
            lose_zone(cluster, options.fault)
            report, _ = crowd.communicate("tap\n", timeout=options.limit + 60)
        finally:
            crowd.kill()
    if not report:
        raise BenchError("the phones gave no report")
    return dict(json.loads(report))


def measure(options: Namespace) -> Figures:
    """Times count from each phone's tap, which comes within `--spread` of the fault."""
    if os.geteuid() != 0:
        raise BenchError("this part makes network namespaces, so it needs root")
    with ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(dir=options.scratch)))
        stack.enter_context(direct_network())
        stack.enter_context(inside("a"))
        context = Context(options.binary, directory, 0, 0, quick=False)
        _, port, _ = stack.enter_context(database(context, 500, HOSTS["a"], all_cores()))
        cluster = Cluster(options.binary, all_cores(), directory, stack, LOCATIONS, env={
            "DOWNPOUR_STORE_URL": f"mysql://edge@{HOSTS['a']}:{port}/edge?tls=off",
            "DOWNPOUR_TOKEN_KEY": KEY})
        # With this limit, a grab that counted twice would win two packets.
        cluster.call("RAIN.CREATE", "gala", "AMOUNT", 10**8, "COUNT", 10**6, "LIMIT", 2)
        cluster.call("RAIN.WARM", "gala")
        cluster.call("ROOM.ATTACH", "lobby", "RAIN", "gala")
        figures = play(cluster, options)
        booked = sum(len(insist(cluster.nodes[0].connection, "RAIN.CLAIMS", "gala", f"u{number}"))
                     for number in range(options.phones))
        return {"fault": options.fault, **figures, "packets_booked": booked}
