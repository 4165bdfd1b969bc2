"""The executables of earlier releases, which `./Tests/run --long` builds."""

import os

# The cluster protocol of each release. Two call themselves 0.1.0, and the later one has wallets.
PROTOCOLS = {
    "0.1.0": 11,
    "0.1.0-wallets": 16,
    "0.2.0": 19,
    "0.3.0": 20,
    "0.4.0": 21,
    "0.5.0": 22,
    "0.6.0": 23,
    "0.7.0": 24,
    "0.8.0": 25,
}
# The only release from which a cluster is upgraded while it runs.
PREVIOUS = "0.8.0"
# The protocol of the executable that is tested.
TODAYS = 26


def variable(version: str) -> str:
    """The variable that names a release's executable, such as DOWNPOUR_0_8_0_BINARY."""
    assert version in PROTOCOLS, version
    return f"DOWNPOUR_{version.upper().replace('.', '_').replace('-', '_')}_BINARY"


def find_release(version: str) -> str | None:
    """The release's executable, if the environment names it."""
    return os.environ.get(variable(version)) or None


def released(version: str) -> str:
    """The release's executable. Without it, the test fails."""
    binary = find_release(version)
    assert binary, f"set {variable(version)}, or use ./Tests/run --long"
    return binary
