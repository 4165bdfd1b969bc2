"""Viewers behind a proxy, who stay in one room and reconnect as apps do."""

import collections
import contextlib
import socket
import threading

import rooms
import tokens
from node import eventually
from raw_websocket import Ended, Rejected
from viewer import Refused, Viewer


class Fan(threading.Thread):
    """`node` is None while the viewer is not in the room."""

    def __init__(self, cluster, proxy, user, room, is_hinted):
        super().__init__(daemon=True)
        self.proxy, self.room, self.token = proxy, room, rooms.token(user)
        found = cluster.get("n1", "/v1/nodes", headers=tokens.bearer(self.token)).json()
        self.path = "/v1/ws?" + found["route"] if is_hinted else "/v1/ws"
        self.own_node = found["node"]
        self.node, self.viewer, self.joins, self.rejections = None, None, 0, []
        self.ends, self.problem = threading.Event(), None

    def run(self):
        while not self.ends.wait(0.1):
            try:
                self.viewer = Viewer(self.proxy.port, path=self.path, certificate=self.proxy.cert)
                with contextlib.closing(self.viewer):
                    self.watch()
            except Rejected as rejected:
                self.rejections.append(rejected.status)
            except (Ended, Refused, OSError, AssertionError) as problem:
                self.problem = problem
            finally:
                self.node = None

    def watch(self):
        self.viewer.call("connect", token=self.token)
        self.joins += 1
        while not self.ends.is_set():
            self.viewer.pushes.clear()
            self.viewer.subscribe(self.room)
            self.node = self.viewer.websocket.headers["downpour-node"]
            while not any("unsubscribe" in push for push in self.viewer.pushes):
                self.viewer.read()

    def has_seen(self, data):
        return self.node and any(
            push.get("pub", {}).get("data") == data for push in list(self.viewer.pushes))


class Audience:
    def __init__(self, cluster, proxy):
        self.cluster, self.proxy, self.fans = cluster, proxy, []

    def add(self, count, room, is_hinted=True):
        numbers = range(len(self.fans), len(self.fans) + count)
        # Numbers and texts are placed by different rules.
        added = [Fan(self.cluster, self.proxy, f"fan-{n}" if n % 2 else str(n + 1), room, is_hinted)
                 for n in numbers]
        # A few at a time, since hundreds of threads in TLS handshakes would starve each other.
        for first in range(0, count, 20):
            for fan in added[first:first + 20]:
                self.fans.append(fan)
                fan.start()
            self.by_node()
        return added

    def by_node(self):
        """Waits until all are in their rooms, and counts them."""
        def counted():
            counts = collections.Counter(fan.node for fan in self.fans)
            assert None not in counts, collections.Counter(
                (repr(fan.problem), *fan.rejections[-1:]) for fan in self.fans if not fan.node)
            return counts
        return eventually(counted, 60, "all viewers")

    def close(self):
        for fan in self.fans:
            fan.ends.set()
            if fan.viewer:
                with contextlib.suppress(OSError):
                    socket.socket.shutdown(fan.viewer.websocket.socket, socket.SHUT_RDWR)
