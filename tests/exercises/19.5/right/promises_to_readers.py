"""A read raises a saved floor for new timestamps, and waits only for the version that it returns.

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
    def on_start(self, ctx):
        self.writes = ctx.load("writes", {})
        self.floor = ctx.load("floor", 0)

    async def on_commit_write(self, message, sender, ctx):
        if message.write_id not in self.writes:
            self.floor = max(self.floor + 1, now_interval(ctx)[1])
            self.writes[message.write_id] = [self.floor, message.key, message.value]
            ctx.save(writes=self.writes, floor=self.floor)
        timestamp = self.writes[message.write_id][0]
        await self.outwait(timestamp, ctx)
        ctx.reply(message, WriteCommitted(timestamp))

    async def on_read_at(self, message, sender, ctx):
        self.floor = max(self.floor, message.timestamp)
        ctx.save(floor=self.floor)
        found = [one for one in self.writes.values() if one[1] == message.key and one[0] <= message.timestamp]
        newest, _, value = max(found, default=[0, "", None])
        await self.outwait(newest, ctx)
        ctx.reply(message, ValueAt(value))

    async def outwait(self, timestamp, ctx):
        if (remaining := timestamp + 1 - now_interval(ctx)[0]) > 0:
            await ctx.sleep(remaining / 1000)
