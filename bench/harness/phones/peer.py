"""The peer: nginx with Lua, which verifies each token, in front of Redis. Both share one core.

It has no revocations, metrics or store.
"""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from socket import create_connection

from ..peers import PEERS, Redis, module_directory, nginx_program
from ..process import Server, free_port
from . import credentials
from .nodes import UNITS
from .setting import Setting


@dataclass
class Peer:
    port: int
    nginx: Server
    redis: Redis

    def cpu_seconds(self) -> float:
        self.nginx.require_alive()
        return float(self.nginx.cpu_seconds() + self.redis.server.cpu_seconds())

    def add_packets(self, count: int) -> None:
        self.redis.fill("packets", count, numbered=True)


@contextmanager
def peer(setting: Setting) -> Iterator[Peer]:
    core, port, tls = setting.context.server_core, free_port(), ""
    if setting.uses_tls:
        chain, key = credentials.certificate(setting)
        tls = f"ssl_protocols TLSv1.3; ssl_certificate {chain}; ssl_certificate_key {key};"
    with setting.context.directory() as directory, Redis(core, directory) as redis:
        redis.connection.call("HSET", "sale", "available", UNITS, "price", 990, "limit", 1,
                              "hold", 900)
        text = (PEERS / "nginx-crowd.conf").read_text()
        for name, value in {
                "MODULES": module_directory(), "DIR": directory, "PORT": port, "TLS": tls,
                "SSL": "ssl" if tls else "", "USER": "user root;" if os.geteuid() == 0 else "",
                "SCRIPT": PEERS / "nginx-crowd.lua", "KIND": setting.token,
                "KEY": credentials.token_keys(setting)[1], "REDIS_PORT": redis.port,
                "GRAB": redis.load_script("grab_http.lua"),
                "RESERVE": redis.load_script("reserve.lua")}.items():
            text = text.replace(f"@{name}@", str(value))
        (directory / "nginx.conf").write_text(text)
        nginx = Server("nginx", [nginx_program(), "-p", directory, "-c", directory / "nginx.conf",
                                 "-e", "stderr"], core, directory)
        try:
            nginx.wait_until(lambda: create_connection(("127.0.0.1", port))).close()
            yield Peer(port, nginx, redis)
        finally:
            # SIGTERM, because SIGKILL would leave the worker running.
            nginx.stop()
