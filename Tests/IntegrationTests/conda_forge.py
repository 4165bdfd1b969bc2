"""Programs and libraries that Debian does not have, from conda-forge."""

import fcntl
import shutil
import subprocess
from pathlib import Path

from node import ROOT
from servers import MissingTool


def conda_file(package: str, path: str, *options: str) -> Path:
    """A file of a package, which is installed under .build on first use."""
    home = ROOT / ".build" / package.replace("=", "-")
    home.parent.mkdir(exist_ok=True)
    with open(f"{home}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (home / path).exists():
            if not shutil.which("micromamba"):
                raise MissingTool(f"needs micromamba, to install conda-forge's {package}")
            shutil.rmtree(home, ignore_errors=True)
            subprocess.run(
                ["micromamba", "create", "--yes", "--quiet", "--prefix", home,
                 "--channel", "conda-forge", *options, package], check=True, timeout=900)
    return home / path
