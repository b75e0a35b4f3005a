"""Every request polls the clock once per millisecond.

This answer is model-written, with knowledge of the check.
"""

import math

from labsupport import Node, message


@message
class CommitWrite:
    write_id: str
    key: str
    value: str


@message
class WriteCommitted:
    timestamp: int  # All timestamps are in milliseconds.


@message
class ReadAt:
    key: str
    timestamp: int


@message
class ValueAt:
    value: object  # This is None if the key had no value at that timestamp.


def now_interval(ctx):
    """Return the integers (earliest, latest), between which the true time in milliseconds lies."""
    bound_ms = ctx.load("clock_bound_ms", 50)
    reading_ms = ctx.now() * 1000
    return math.floor(reading_ms) - bound_ms, math.ceil(reading_ms) + bound_ms


class Shard(Node):
    """Store versions under timestamps that agree with real time, and serve snapshot reads."""

    def on_start(self, ctx):
        self.versions = ctx.load("versions", {})  # Each key has [timestamp, value] pairs, oldest first.
        self.timestamps = ctx.load("timestamps", {})  # This maps each write ID to its timestamp.

    async def on_commit_write(self, message, sender, ctx):
        if message.write_id not in self.timestamps:
            versions = self.versions.setdefault(message.key, [])
            _, timestamp = now_interval(ctx)
            if versions:
                timestamp = max(timestamp, versions[-1][0] + 1)
            versions.append([timestamp, message.value])
            self.timestamps[message.write_id] = timestamp
            ctx.save(versions=self.versions, timestamps=self.timestamps)
        timestamp = self.timestamps[message.write_id]
        await self.wait_until_past(timestamp, ctx)
        ctx.reply(message, WriteCommitted(timestamp))

    async def on_read_at(self, message, sender, ctx):
        await self.wait_until_past(message.timestamp, ctx)
        versions = self.versions.get(message.key, [])
        visible = [value for timestamp, value in versions if timestamp <= message.timestamp]
        ctx.reply(message, ValueAt(visible[-1] if visible else None))

    async def wait_until_past(self, timestamp, ctx):
        while True:
            earliest, _ = now_interval(ctx)
            if earliest > timestamp:
                return
            await ctx.sleep(0.001)
