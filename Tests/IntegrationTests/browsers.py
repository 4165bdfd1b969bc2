"""Chromium for the tests of pages."""

import os
import shutil

from servers import program

# A script that makes a tab behave as if the user had blocked cookies.
BLOCK_STORAGE = """
for (const name of ["sessionStorage", "localStorage"]) {
  const get = () => { throw new DOMException("Access is denied", "SecurityError"); };
  Object.defineProperty(window, name, { get, configurable: true });
}
"""


def chromium():
    """The executable. The headless shell has the same engine, and opens a tab for far less CPU."""
    shell = os.environ.get("DOWNPOUR_LONG") != "1" and shutil.which("chromium-headless-shell")
    return shell or program("chromium", "google-chrome")
