"""Throwaway certificates, token keys and users' tokens. They are made once and then cached."""

import fcntl
import os
import secrets
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from ..process import BenchError, die_with_parent
from .setting import Setting, run

RSA = ("-algorithm", "RSA", "-pkeyopt", "rsa_keygen_bits:2048")
P256 = ("-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256")
CERTIFICATES = {"none": (), "rsa2048": RSA, "ecdsa": P256}
TOKENS = {"hs256": (), "es256": P256, "rs256": RSA, "eddsa": ("-algorithm", "ED25519")}


def default_cache() -> Path:
    return Path(tempfile.gettempdir()) / f"downpour-crowd-{os.getuid()}"


@contextmanager
def locked(cache: Path) -> Iterator[None]:
    """Creates the cache if need be, and keeps other runs out of it."""
    cache.mkdir(mode=0o700, parents=True, exist_ok=True)
    if cache.lstat().st_uid != os.getuid():
        raise BenchError(f"{cache} belongs to another user: choose another --cache")
    with open(cache / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def certificate(setting: Setting) -> tuple[Path, Path]:
    """A self-signed certificate for 127.0.0.1, and its key."""
    chain, key = (setting.cache / f"{setting.certificate}.{end}" for end in ("crt", "key"))
    with locked(setting.cache):
        if not chain.exists():
            run("openssl", "genpkey", *CERTIFICATES[setting.certificate], "-out", key)
            run("openssl", "req", "-x509", "-key", key, "-days", 3650, "-subj", "/CN=bench",
                "-addext", "subjectAltName=IP:127.0.0.1", "-out", chain)
    return chain, key


def token_keys(setting: Setting) -> tuple[Path, Path]:
    """The files of the keys that sign and that verify. For HS256 both hold the secret."""
    private, public = (setting.cache / f"{setting.token}.{end}" for end in ("key", "pub"))
    with locked(setting.cache):
        if not public.exists():
            tokens_path(setting).unlink(missing_ok=True)
            if setting.token == "hs256":
                private.write_text(secrets.token_hex(16))
                public.write_text(private.read_text())
            else:
                run("openssl", "genpkey", *TOKENS[setting.token], "-out", private)
                run("openssl", "pkey", "-in", private, "-pubout", "-out", public)
    return private, public


def tokens_path(setting: Setting) -> Path:
    return setting.cache / f"{setting.token}.tokens"


def tokens(setting: Setting, count: int) -> Path:
    """A file of at least `count` tokens, each of another user."""
    private, _ = token_keys(setting)
    path = tokens_path(setting)
    with locked(setting.cache), path.open("a+b") as file:
        file.seek(0)
        first = file.readline()
        present = path.stat().st_size // len(first) if first.endswith(b"\n") else 0
        # An interrupted run may have left half a token.
        file.truncate(present * len(first))
        if present < count:
            print(f"signing {count - present:,} {setting.token} tokens", file=sys.stderr)
            subprocess.run(
                [setting.program("sign"), setting.token, private, str(present),
                 str(count - present)], stdout=file, check=True, preexec_fn=die_with_parent)
    return path
