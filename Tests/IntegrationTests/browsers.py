"""Chromium for the tests of pages."""

import os
import shutil

from servers import program


def chromium():
    """The executable. The headless shell has the same engine, and opens a tab for far less CPU."""
    shell = os.environ.get("DOWNPOUR_LONG") != "1" and shutil.which("chromium-headless-shell")
    return shell or program("chromium")
