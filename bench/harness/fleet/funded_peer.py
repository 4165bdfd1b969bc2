"""The peer of the part `stored`. For each node it has nginx, Redis, a replica and a consumer."""

import os
from collections.abc import Sequence
from contextlib import ExitStack

from ..generators import Sample, consumer
from ..peers import MEAN_FEN, PEERS, Redis, http_request, module_directory, nginx_program
from ..process import BenchError, Server, free_port
from ..rows import Context
from ..tokens import KEY
from .books import Books
from .cluster import empty_store
from .model import Load, Shape
from .peer import RedisFleet
from .users import request

# The fen of a list of packets, or of a hash of claims. Each value begins with its amount.
SUM = """local sum = 0
for _, value in ipairs(redis.call(unpack(ARGV))) do sum = sum + string.match(value, '^%d+') end
return sum"""


class FundedPeer(RedisFleet):
    def __init__(self, context: Context, shape: Shape, stack: ExitStack, schema: str) -> None:
        # Downpour's reply does not wait for the backup's disk either.
        super().__init__(context, shape, stack, replica_sync="everysec")
        store, port, self.sql = empty_store(context, shape, stack)
        self.databases = [store]
        self.sql(f"USE edge; {schema}")
        for redis in self.primaries:
            self._start_nginx(context, redis, stack)
            self.servers.append(stack.enter_context(consumer(context, "grab", port, [redis.port])))

    def _start_nginx(self, context: Context, redis: Redis, stack: ExitStack) -> None:
        directory, port = stack.enter_context(context.directory()), free_port()
        values = {"MODULES": module_directory(), "DIR": directory, "PORT": port, "KEY": KEY,
                  "USER": "user root;" if os.geteuid() == 0 else "", "REDIS_PORT": redis.port,
                  "SCRIPT": PEERS / "nginx-funded.lua",
                  "GRAB": redis.load_script("grab_funded.lua")}
        text = (PEERS / "nginx-funded.conf").read_text()
        for name, value in values.items():
            text = text.replace(f"@{name}@", str(value))
        (directory / "nginx.conf").write_text(text)
        words = [nginx_program(), "-p", directory, "-c", directory / "nginx.conf", "-e", "stderr"]
        server = Server("nginx", words, context.server_core, directory)
        # SIGKILL would leave the worker running.
        stack.callback(server.stop)
        server.wait_until(lambda: http_request(port, "GET", "/healthz")[0] == 200)
        self.servers.append(server)
        self.http_ports.append(port)

    def open_rain(self, load: Load, grabs: int) -> None:
        self.rain, self.packets = load.rain_id, 2 * grabs // self.shape.nodes
        key, amount_fen = f"packets:{self.rain}", 0
        for place, one in enumerate(self.primaries):
            one.connection.call("EVALSHA", one.load_script("fill.lua"), 1, key, self.packets,
                                place * self.packets, MEAN_FEN, 1)
            fen = one.connection.call("EVAL", SUM, 0, "LRANGE", key, 0, -1)
            one.connection.call("SET", f"escrow:{self.rain}", fen)
            amount_fen += fen
        self.wait_for_replicas()
        # The funding has no postings, which leaves their sum at zero.
        self.sql("INSERT INTO edge.wallets (wallet, balance, held) VALUES "
                 f"('escrow:{self.rain}', {amount_fen}, 0), ('external:bank', {-amount_fen}, 0) "
                 "ON DUPLICATE KEY UPDATE balance = balance + VALUES(balance)")
        self.books = Books(self.sql, self.rain, amount_fen)

    def requests(self, users: Sequence[int]) -> list[tuple[int, bytes]]:
        path = f"/v1/rains/{self.rain}/grab"
        return list(zip(self.places(users), (request(path, user, True) for user in users)))

    def may_have_stored(self, grabs: int) -> bool:
        return self.books.may_have_stored(grabs)

    def has_stored(self, grabs: int) -> bool:
        return self.books.has_stored(grabs)

    def verify(self, grabs: int) -> Sample:
        packets, claims = f"packets:{self.rain}", f"claims:{self.rain}"
        for copies in (self.replicas, self.primaries):
            counts = [one.check(packets, claims, self.packets) for one in copies]
            fen = sum(one.connection.call("EVAL", SUM, 0, "HVALS", claims) for one in copies)
            left = sum(int(one.connection.call("GET", f"escrow:{self.rain}")) for one in copies)
            if sum(counts) != grabs or fen + left != self.books.amount_fen:
                raise BenchError(f"Redis has {sum(counts)} claims for {grabs} wins, and has paid "
                                 f"{fen} and kept {left} of {self.books.amount_fen} fen")
        self.books.verify(grabs, fen)
        return {"busiest_node": max(counts) * self.shape.nodes / grabs}
