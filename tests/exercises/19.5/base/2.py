"""The code that several wrong answers to 19.5 share. Each adds its own mistake with `edited_answer`."""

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

    async def wait(self, timestamp, ctx):
        while (earliest := now_interval(ctx)[0]) <= timestamp:
            await ctx.sleep((timestamp - earliest + 1) / 1000)

    async def on_commit_write(self, message, sender, ctx):
        if message.write_id not in self.writes:
            used = [stamp for stamp, key, _ in self.writes.values() if key == message.key]
            timestamp = now_interval(ctx)[1]
            while timestamp in used:
                timestamp += 1
            self.writes[message.write_id] = [timestamp, message.key, message.value]
            ctx.save(writes=self.writes)
        timestamp = self.writes[message.write_id][0]
        await self.wait(timestamp, ctx)
        ctx.reply(message, WriteCommitted(timestamp))

    async def on_read_at(self, message, sender, ctx):
        await self.wait(message.timestamp, ctx)
        found = [write for write in self.writes.values() if write[1] == message.key and write[0] <= message.timestamp]
        ctx.reply(message, ValueAt(max(found)[2] if found else None))
