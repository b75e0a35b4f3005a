"""Promise greater timestamps durably, and wait only for the version that a read returns."""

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
    remaining_ms = timestamp + 1 - now_interval(ctx)[0]
    if remaining_ms > 0:
        await ctx.sleep(remaining_ms / 1000)


class Shard(Node):
    async def on_commit_write(self, message, sender, ctx):
        versions = ctx.load(f"key_{message.key}", {})
        if message.write_id not in versions:
            timestamp = max(now_interval(ctx)[1], ctx.load("promise", 0) + 1)
            taken = [version[0] for version in versions.values()]
            while timestamp in taken:
                timestamp += 1
            versions[message.write_id] = [timestamp, message.value]
            ctx.save(**{f"key_{message.key}": versions})
        timestamp = versions[message.write_id][0]
        await wait_past(timestamp, ctx)
        ctx.reply(message, WriteCommitted(timestamp))

    async def on_read_at(self, message, sender, ctx):
        ctx.save(promise=max(message.timestamp, ctx.load("promise", 0)))
        versions = ctx.load(f"key_{message.key}", {})
        visible = [version for version in versions.values() if version[0] <= message.timestamp]
        if visible:
            await wait_past(max(visible)[0], ctx)
        ctx.reply(message, ValueAt(max(visible)[1] if visible else None))
