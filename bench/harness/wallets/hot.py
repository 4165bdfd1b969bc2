"""The part `hot`: transfers into one wallet against random ones, counted when they are credited."""

import statistics
import time
from argparse import Namespace

from ..messages.nodes import trio
from ..rows import Context
from .load import FUNDS_FEN, Target, fund, load, numbers, require_credited, target_of

PATTERNS = {"random": "between random wallets", "hot": "into one wallet"}


def sample(context: Context, options: Namespace, target: Target, pattern: str) -> tuple[float, ...]:
    """Credits a second, replies a second, ms from the last reply to the last credit, retries."""
    # The hot wallet follows the funded ones.
    wallets = numbers(options.wallets + 1)
    before = dict(zip(wallets, target.read(wallets)))
    with load(context, options, target, pattern, options.wallets) as running:
        require_credited(target, running.run_for(options.seconds / 5), before.__getitem__)
        began = time.monotonic()
        done = running.run_for(options.seconds)
        require_credited(target, done, before.__getitem__)
        seconds = time.monotonic() - began
    target.require_total(wallets, options.wallets * FUNDS_FEN)
    return (done.transfers / seconds, done.transfers / done.seconds,
            (seconds - done.seconds) * 1000, done.retries)


def measure(context: Context, options: Namespace) -> None:
    samples: dict[str, list[tuple[float, ...]]] = {pattern: [] for pattern in PATTERNS}
    with trio(context) as cluster:
        target = target_of(*cluster.nodes.values())
        fund(context, options, target, options.wallets)
        target.require_total(numbers(options.wallets), options.wallets * FUNDS_FEN)
        for run in range(options.runs):
            # The store's backlog grows from run to run, so the patterns take turns to go first.
            for pattern in sorted(PATTERNS, reverse=run % 2 == 0):
                samples[pattern].append(sample(context, options, target, pattern))
    medians = {key: [statistics.median(one) for one in zip(*runs)] for key, runs in samples.items()}
    print(f"hot: three nodes, two copies, {options.wallets:,} wallets, "
          f"median of {options.runs} runs of {options.seconds} s")
    print(f"{'':23} {'credited/s':>11} {'ratio':>6} {'replies/s':>10} {'last credit ms':>15} "
          f"{'TRYAGAIN':>9}")
    for pattern, (credited, replied, lag_ms, retries) in medians.items():
        print(f"{PATTERNS[pattern]:23} {credited:11,.0f} {credited / medians['random'][0]:6.2f} "
              f"{replied:10,.0f} {lag_ms:15,.0f} {retries:9,.0f}")
