"""Copies several records at a time, and a poll leaves out those that are not confirmed yet. Breaks "all that is there
from an offset on, or the first part of it": a reader is shown 5 before 4, goes on at 6, and never gets 4."""

from labsupport import Node, message


@message
class Send:
    key: str
    msg: object


@message
class SendOk:
    offset: int


@message
class Poll:
    offsets: dict  # for each key from which offset on


@message
class PollOk:
    msgs: dict  # for each key a list of [offset, msg]


@message
class CommitOffsets:
    offsets: dict


@message
class CommitOffsetsOk:
    pass


@message
class ListCommittedOffsets:
    keys: list


@message
class ListCommittedOffsetsOk:
    offsets: dict


@message
class Copy:
    key: str
    record: list  # [offset, msg]


@message
class CopyOk:
    pass


class Log(Node):
    def on_start(self, ctx):
        self.logs = ctx.load("logs", {})
        self.committed = ctx.load("committed", {})
        self.copied = {}  # the offsets of a key that the other node has
        for key, log in self.logs.items():
            for offset in range(len(log) if ctx.me == "n1" else 0):
                ctx.spawn(self.copy(key, offset, ctx))

    async def tell(self, request, ctx):
        while True:
            try:
                return await ctx.rpc(ctx.peers[0], request, 0.1)
            except TimeoutError:
                pass

    async def copy(self, key, offset, ctx):
        await self.tell(Copy(key, [offset, self.logs[key][offset]]), ctx)
        self.copied.setdefault(key, set()).add(offset)

    async def on_send(self, message, sender, ctx):
        log = self.logs.setdefault(message.key, [])
        offset = len(log)
        log.append(message.msg)
        ctx.save(logs=self.logs)
        await self.copy(message.key, offset, ctx)
        ctx.reply(message, SendOk(offset))

    def on_copy(self, message, sender, ctx):
        offset, msg = message.record
        log = self.logs.setdefault(message.key, [])
        if offset <= len(log):  # else the one before it is still to come; this one is sent again
            log[offset : offset + 1] = [msg]
            ctx.save(logs=self.logs)
            ctx.reply(message, CopyOk())

    def on_poll(self, message, sender, ctx):
        msgs = {}
        for key, begin in message.offsets.items():
            msgs[key] = [
                [offset, msg]
                for offset, msg in enumerate(self.logs.get(key, []))
                if offset >= begin and (ctx.me == "n2" or offset in self.copied.get(key, ()))
            ]
        ctx.reply(message, PollOk(msgs))

    async def on_commit_offsets(self, message, sender, ctx):
        if ctx.me == "n1":
            await self.tell(message, ctx)
        for key, offset in message.offsets.items():
            self.committed[key] = max(offset, self.committed.get(key, 0))
        ctx.save(committed=self.committed)
        ctx.reply(message, CommitOffsetsOk())

    def on_list_committed_offsets(self, message, sender, ctx):
        ctx.reply(
            message, ListCommittedOffsetsOk({key: self.committed[key] for key in message.keys if key in self.committed})
        )
