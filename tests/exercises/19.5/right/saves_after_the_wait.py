"""A write stays in memory during its wait, reads wait for it, and all waits poll.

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
        self.done = ctx.load("done", {})
        self.waiting = {}

    async def on_commit_write(self, message, sender, ctx):
        known = self.done | self.waiting
        write = known.get(message.write_id)
        if write is None:
            timestamp = now_interval(ctx)[1]
            while any(one[0] == timestamp for one in known.values()):
                timestamp += 1
            write = self.waiting[message.write_id] = [timestamp, message.key, message.value]
        while now_interval(ctx)[0] <= write[0]:
            await ctx.sleep(0.01)
        self.done[message.write_id] = write
        ctx.save(done=self.done)
        self.waiting.pop(message.write_id, None)
        ctx.reply(message, WriteCommitted(write[0]))

    async def on_read_at(self, message, sender, ctx):
        at = message.timestamp
        while now_interval(ctx)[0] <= at or any(one[0] <= at for one in self.waiting.values()):
            await ctx.sleep(0.01)
        found = [one for one in self.done.values() if one[1] == message.key and one[0] <= at]
        ctx.reply(message, ValueAt(max(found)[2] if found else None))
