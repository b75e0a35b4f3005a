"""Keep a write in memory during its commit-wait, and save before any reply reveals it."""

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


async def wait_past(timestamp, ctx):
    while now_interval(ctx)[0] <= timestamp:
        await ctx.sleep(0.01)


class Shard(Node):
    def on_start(self, ctx):
        self.keys = ctx.load("keys", {})

    async def on_commit_write(self, message, sender, ctx):
        versions = self.keys.setdefault(message.key, {})
        if message.write_id not in versions:
            timestamp = now_interval(ctx)[1]
            taken = [version[0] for version in versions.values()]
            while timestamp in taken:
                timestamp += 1
            versions[message.write_id] = [timestamp, message.value]
        timestamp = versions[message.write_id][0]
        await wait_past(timestamp, ctx)
        ctx.save(keys=self.keys)
        ctx.reply(message, WriteCommitted(timestamp))

    async def on_read_at(self, message, sender, ctx):
        await wait_past(message.timestamp, ctx)
        versions = self.keys.setdefault(message.key, {})
        visible = [version for version in versions.values() if version[0] <= message.timestamp]
        ctx.save(keys=self.keys)
        ctx.reply(message, ValueAt(max(visible)[1] if visible else None))
