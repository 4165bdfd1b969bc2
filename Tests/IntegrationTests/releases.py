"""The executables of earlier releases, which `./Tests/run --long` builds."""

import os

# The variables that name a release's executable. A second one is its former name.
# Two releases call themselves 0.1.0, and the later one has wallets.
VARIABLES = {
    "0.1.0": ("DOWNPOUR_0_1_0_BINARY", "DOWNPOUR_FORMER_BINARY"),
    "0.1.0-wallets": ("DOWNPOUR_0_1_0_WALLETS_BINARY", "DOWNPOUR_PREVIOUS_BINARY"),
    "0.2.0": ("DOWNPOUR_0_2_0_BINARY", "DOWNPOUR_LATEST_BINARY"),
    "0.3.0": ("DOWNPOUR_0_3_0_BINARY", "DOWNPOUR_FOURTH_BINARY"),
    "0.4.0": ("DOWNPOUR_0_4_0_BINARY",),
    "0.5.0": ("DOWNPOUR_0_5_0_BINARY",),
    "0.6.0": ("DOWNPOUR_0_6_0_BINARY",),
    "0.7.0": ("DOWNPOUR_0_7_0_BINARY",),
}


def find_release(version: str) -> str | None:
    """The release's executable, if the environment names it."""
    return next(filter(None, map(os.environ.get, VARIABLES[version])), None)


def released(version: str) -> str:
    """The release's executable. Without it, the test fails."""
    binary = find_release(version)
    assert binary, f"set {VARIABLES[version][0]}, or use ./Tests/run --long"
    return binary
