"""The previous release, whose executable `./Tests/run --long` builds.

It is the only one from which a cluster is upgraded while it runs. frozen.py has the data of all.
"""

import os

PREVIOUS = "0.9.0"
PREVIOUS_COMMIT = "fc7abbe1"
# The cluster protocols of the previous release, and of the executable that is tested.
FORMER = 26
TODAYS = 27


def previous_binary() -> str:
    """The previous release's executable. Without it, the test fails."""
    binary = os.environ.get("DOWNPOUR_PREVIOUS_BINARY")
    assert binary, "set DOWNPOUR_PREVIOUS_BINARY, or use ./Tests/run --long"
    return binary
