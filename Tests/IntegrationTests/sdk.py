"""An app built on the unchanged centrifuge-python SDK, driven from synchronous tests."""

import asyncio
import collections
import json
import threading

import centrifuge

from node import eventually
from raw_websocket import PATIENCE_SECONDS


class Recorder:
    """An event handler of the SDK that keeps the context of each event, by the event's name."""

    def __init__(self):
        self.seen = collections.defaultdict(list)
        # All events as (name, context), in the order of their arrival.
        self.order = []

    def __getattr__(self, name):
        if not name.startswith("on_"):
            raise AttributeError(name)

        async def record(context):
            event = name.removeprefix("on_")
            self.seen[event].append(context)
            self.order.append((event, context))
        return record

    def wait(self, event, count=1):
        """The context of the event's `count`th occurrence."""
        def occurred():
            assert len(self.seen[event]) >= count, dict(self.seen)
            return True
        eventually(occurred, PATIENCE_SECONDS, f"{event} number {count}")
        return self.seen[event][count - 1]


class App:
    """One client with an event loop on a thread of its own. It reconnects as any app would."""

    def __init__(self, url, protobuf=False, **options):
        self.protobuf, self.events = protobuf, Recorder()
        self.loop = asyncio.new_event_loop()
        self.thread = threading.Thread(target=self.loop.run_forever, daemon=True)
        self.thread.start()
        self.client = centrifuge.Client(
            url, self.events, use_protobuf=protobuf, timeout=PATIENCE_SECONDS, proxy=None,
            max_reconnect_delay=0.5, **options)

    def run(self, coroutine):
        return asyncio.run_coroutine_threadsafe(coroutine, self.loop).result(2 * PATIENCE_SECONDS)

    def connect(self):
        self.run(self.client.connect())
        self.run(self.client.ready())
        return self

    def start_subscription(self, room, **options):
        """A subscription whose `events` is a Recorder. Does not wait for the reply."""
        async def subscribe():
            subscription = self.client.new_subscription(
                f"room:{room}", Recorder(), max_resubscribe_delay=0.5, **options)
            await subscription.subscribe()
            return subscription
        return self.run(subscribe())

    def subscribe(self, room, **options):
        subscription = self.start_subscription(room, **options)
        subscription.events.wait("subscribed")
        return subscription

    def encode(self, data):
        return json.dumps(data).encode() if self.protobuf else data

    def decode(self, data):
        return json.loads(data) if self.protobuf else data

    def rpc(self, method, **data):
        return self.decode(self.run(self.client.rpc(method, self.encode(data))).data)

    def received(self, source):
        """What a subscription, or the client on its inbox, has received: (offset, data)."""
        return [(one.pub.offset, self.decode(one.pub.data))
                for one in list(source.events.seen["publication"])]

    def await_data(self, source, **fields):
        """The first publication whose data has these fields."""
        def found():
            received = [data for _, data in self.received(source)]
            matches = [data for data in received if fields.items() <= data.items()]
            assert matches, received[-5:]
            return matches[0]
        return eventually(found, PATIENCE_SECONDS, f"a publication with {fields}")

    def close(self):
        async def finish():
            await self.client.disconnect()
            others = asyncio.all_tasks() - {asyncio.current_task()}
            if others:
                await asyncio.wait(others, timeout=2)
        if not self.loop.is_closed():
            self.run(finish())
            self.loop.call_soon_threadsafe(self.loop.stop)
            self.thread.join()
            self.loop.close()
