"""Breaks 4 and 7: a read returns a write that is saved only after its longer wait, and the shard crashes."""

import math

from labsupport import Node, message


@message
class CommitWrite:
    write_id: str
    key: str
    value: str


@message
class WriteCommitted:
    timestamp: int


@message
class ReadAt:
    key: str
    timestamp: int


@message
class ValueAt:
    value: object


def now_interval(ctx):
    bound_ms = ctx.load("clock_bound_ms", 50)
    reading_ms = ctx.now() * 1000
    return math.floor(reading_ms) - bound_ms, math.ceil(reading_ms) + bound_ms


class Shard(Node):
    def on_start(self, ctx):
        self.writes = ctx.load("writes", {})

    async def wait(self, timestamp, ctx):
        while (left := timestamp - now_interval(ctx)[0]) >= 0:
            await ctx.sleep((left + 1) / 1000)

    async def on_commit_write(self, message, sender, ctx):
        if message.write_id not in self.writes:
            taken = [at for at, key, _ in self.writes.values() if key == message.key]
            timestamp = max(now_interval(ctx)[1], max(taken, default=0) + 1)
            self.writes[message.write_id] = [timestamp, message.key, message.value]
        timestamp = self.writes[message.write_id][0]
        await self.wait(timestamp, ctx)
        ctx.save(writes=self.writes)
        ctx.reply(message, WriteCommitted(timestamp))

    async def on_read_at(self, message, sender, ctx):
        await self.wait(message.timestamp, ctx)
        found = [each for each in self.writes.values() if each[1] == message.key and each[0] <= message.timestamp]
        ctx.reply(message, ValueAt(max(found)[2] if found else None))
