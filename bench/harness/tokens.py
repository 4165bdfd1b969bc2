"""The cost of users' tokens: an HTTP grab with another HS256 token on each request."""

import base64
import functools
import hmac
import json
from pathlib import Path

from . import load
from .downpour import Downpour
from .generators import Sample
from .process import BenchError
from .rows import OURS, Context, Row, http_sample, measured, require_http_granted

ROWS = [
    Row("token", "HTTP grab, another HS256 token each", "our grab with X-User", "cpu_us", "µs CPU",
        True),
]
KEY = "5f1c0e7a9b3d48c6a2e47d90b815f3c6"
# A sample fails if the node serves more than this, since users would repeat.
USERS_A_SECOND = 250_000


def encoded(data: bytes) -> bytes:
    return base64.urlsafe_b64encode(data).rstrip(b"=")


@functools.cache
def header_file(directory: Path, is_signed: bool, users: int) -> Path:
    """Writes one header line for each user, once."""
    path = directory / f"headers-{is_signed}-{users}"
    head = encoded(b'{"alg":"HS256","typ":"JWT"}') + b"."
    with path.open("wb") as file:
        for number in range(1, users + 1):
            user = number * 2654435761 % 2**32
            if is_signed:
                signed = head + encoded(json.dumps({"sub": str(user), "exp": 2**32}).encode())
                signature = encoded(hmac.digest(KEY.encode(), signed, "sha256"))
                file.write(b"Authorization: Bearer %s.%s\n" % (signed, signature))
            else:
                file.write(b"X-User: %d\n" % user)
    return path


def sample(context: Context, side: str) -> Sample:
    """The load of `http`, with tokens on our side and X-User on the other."""
    if context.binary is None:
        raise BenchError("this row runs Downpour on both sides: build it, or set DOWNPOUR_BINARY")
    seconds = 2 if context.quick else 5
    users = USERS_A_SECOND * seconds
    headers = header_file(context.scratch, side == OURS, users)
    env = {**context.node_env, **({"DOWNPOUR_TOKEN_KEY": KEY} if side == OURS else {})}
    with context.directory() as directory, Downpour(
            context.binary, context.server_core, directory, "memory", context.node_options,
            env) as node:
        def drive(name: str, duration: int) -> load.Load:
            result: load.Load = load.wrk(
                node.http_port, context.client_core, duration, f"/v1/rains/{name}/grab", headers)
            return result

        for name in ("warm", "rain"):
            node.create_rain(name, 20_000_000)
        drive("warm", 1)
        result, cpu_us = measured(node.server, lambda: drive("rain", seconds))
        granted = node.check("rain", 20_000_000)
    require_http_granted(granted, result.requests)
    figures: Sample = http_sample(result, cpu_us, granted)
    return figures
