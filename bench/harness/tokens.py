"""What the benchmarks need to sign users' HS256 tokens."""

import base64

KEY = "5f1c0e7a9b3d48c6a2e47d90b815f3c6"


def encoded(data: bytes) -> bytes:
    return base64.urlsafe_b64encode(data).rstrip(b"=")
