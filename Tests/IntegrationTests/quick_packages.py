"""Packages of the tested executable and of the previous release, made by Tests/quick-package."""

import re
from pathlib import Path

from node import BINARY, ROOT
from releases import PREVIOUS, PREVIOUS_COMMIT, previous_binary
from sandbox import run
from servers import program


def pack(sources: Path, executable: Path | str, version: str, kind: str, folder: Path) -> Path:
    program("dpkg-shlibdeps" if kind == "deb" else "buildah")
    run(ROOT / "Tests/quick-package", sources, executable, version, kind, folder, timeout=1800)
    [file] = folder.glob("*.deb" if kind == "deb" else "*.docker.tar.gz")
    return file


def current(kind: str, folder: Path) -> Path:
    """The .deb or the image. Its version is later than the release's."""
    version = run(BINARY, "--version").stdout.strip()
    return pack(ROOT, BINARY, f"{version}+test", kind, folder)


def released_deb(folder: Path) -> Path:
    """It has the release's own units and maintainer scripts."""
    sources, archive = folder / "sources", folder / "sources.tar"
    sources.mkdir(parents=True)
    run("git", "-C", ROOT, "archive", "--output", archive, PREVIOUS_COMMIT, "topology", "Sources")
    run("tar", "-C", sources, "-xf", archive)
    return pack(sources, previous_binary(), PREVIOUS, "deb", folder)


def swift_runtimes(*executables: Path | str) -> set[str]:
    """The folders of Swift's shared libraries, if these executables need them."""
    return set(re.findall(r"=> (/.*)/libswiftCore\.so", run("ldd", *executables).stdout))
