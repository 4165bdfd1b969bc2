"""The part `memory`: resident bytes of a wallet and of a request id, against Redis hashes."""

from argparse import Namespace
from collections.abc import Sequence

from ..peers import Redis
from ..process import BenchError, Server
from ..rows import Context
from .load import (
    BANK, FUNDS_FEN, TO, Target, balances, encode, fund, load, require_credited, target_of)
from .servers import node


def resident(server: Server) -> int:
    """Takes at least 3 s, which is longer than the shortest retention of request ids."""
    return int(server.settled_rss_bytes(timeout=15))


def wallet_bytes(context: Context, options: Namespace) -> float:
    count: int = options.memory_wallets
    with node(context, False, "--wallet-retention", "1s") as running:
        empty = resident(running.server)
        fund(context, options, target_of(running), count)
        if (debt := -balances(running, [BANK])[0]) != count * FUNDS_FEN:
            raise BenchError(f"{BANK} paid {debt} fen instead of {count * FUNDS_FEN}")
        return (resident(running.server) - empty) / count


def request_bytes(context: Context, options: Namespace) -> tuple[float, int]:
    """The growth for each further transfer between existing wallets, and their number."""
    count: int = options.memory_wallets
    with node(context, False) as running:
        target = target_of(running)
        fund(context, options, target, count)
        before, transfers = resident(running.server), 0
        with load(context, options, target, "random", count) as sending:
            while transfers < count:
                done = sending.run_for(0.1)
                transfers += done.transfers
        require_credited(target, done, lambda _: FUNDS_FEN)
        return (resident(running.server) - before) / transfers, transfers


def redis_bytes(context: Context, options: Namespace, is_one_hash: bool) -> float:
    count: int = options.memory_wallets

    def place(wallet: object) -> tuple[object, object]:
        return ("wallets", f"user:{wallet}") if is_one_hash else (f"user:{wallet}", "balance")

    with context.directory() as directory, Redis(context.server_core, directory) as peer:
        def read(wallets: Sequence[int]) -> list[int]:
            return [int(peer.connection.call("HGET", *place(number))) for number in wallets]

        empty = peer.server.rss_bytes()
        request = encode("HSET", *place(TO), FUNDS_FEN)
        fund(context, options, Target(peer.server, [peer.port], request, read), count, request, ":")
        held = peer.connection.call(*(("HLEN", "wallets") if is_one_hash else ("DBSIZE",)))
        if held != count:
            raise BenchError(f"Redis holds {held} wallets instead of {count}")
        # Its lookups also finish the rehashing of the key space.
        peer.compact("wallets", count)
        return float(resident(peer.server) - empty) / count


def measure(context: Context, options: Namespace) -> None:
    ours = wallet_bytes(context, options)
    peers = {"Redis, one hash": redis_bytes(context, options, True),
             "Redis, a hash a wallet": redis_bytes(context, options, False)}
    each, transfers = request_bytes(context, options)
    print(f"memory: {options.memory_wallets:,} wallets, no store")
    print(f"{'':23} {'bytes a wallet':>14} {'Downpour ÷ this':>16}")
    print(f"{'Downpour':23} {ours:14.1f}")
    for name, theirs in peers.items():
        print(f"{name:23} {theirs:14.1f} {ours / theirs:16.2f}")
    print(f"a request id takes {each:.1f} bytes more, over {transfers:,} further transfers")
