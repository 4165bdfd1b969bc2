"""Namespaces for the tests of packages, in which programs may use their default ports and paths."""

import os
import subprocess

import pytest

from node import clean_environment

needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="namespaces and chroot need root")


def run(*command, env=None, check=True, timeout=600, **options):
    result = subprocess.run(
        list(map(str, command)), env=clean_environment(env), stdin=subprocess.DEVNULL,
        capture_output=True, text=True, timeout=timeout, check=False, **options)
    assert not check or result.returncode == 0, f"{command}\n{result.stdout}{result.stderr}"
    return result


class Sandbox:
    """Its own mounts and processes, and optionally a network with only a loopback interface.

    Closing it ends all of its processes, and with them its mounts.
    """

    def __init__(self, own_network=True):
        network = ["--net"] if own_network else []
        self.holder = subprocess.Popen(
            ["unshare", *network, "--mount", "--pid", "--fork", "--mount-proc", "--kill-child",
             "sh", "-c", "echo; read -r line"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert self.holder.stdout.readline(), "unshare failed"
        spaces = f"/proc/{self.holder.pid}/ns"
        self.enter = ["nsenter", f"--net={spaces}/net", f"--mount={spaces}/mnt",
                      f"--pid={spaces}/pid_for_children"]
        self.started = []
        if own_network:
            self.run("ip", "link", "set", "lo", "up")

    def run(self, *command, **options):
        return run(*self.enter, *command, **options)

    def start(self, *command, env=None):
        """Starts a server. pytest shows its output if the test fails."""
        self.started.append(subprocess.Popen(
            [*self.enter, *map(str, command)], env=clean_environment(env),
            stdin=subprocess.DEVNULL))
        return self.started[-1]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.holder.communicate(timeout=60)
        for process in self.started:
            process.wait(60)
