"""Sends a copy once, waits for a second, and says yes to the client also if n2 has not answered."""

from contextlib import suppress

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
        self.logs = ctx.load("logs", {})  # for each key its messages; the offset is the place in the list
        self.copied = ctx.load("copied", {})  # for each key how many of them n2 has
        self.committed = ctx.load("committed", {})

    async def copy_up_to(self, key, offset, ctx):
        while self.copied.get(key, 0) <= offset:
            following = self.copied.get(key, 0)
            await ctx.rpc("n2", Copy(key, [following, self.logs[key][following]]), timeout_s=1)
            self.copied[key] = max(self.copied.get(key, 0), following + 1)
            ctx.save(copied=self.copied)

    async def on_send(self, message, sender, ctx):
        log = self.logs.setdefault(message.key, [])
        offset = len(log)
        log.append(message.msg)
        ctx.save(logs=self.logs)
        if ctx.me == "n1":
            with suppress(TimeoutError):
                await self.copy_up_to(message.key, offset, ctx)
        ctx.reply(message, SendOk(offset))

    def on_copy(self, message, sender, ctx):
        offset, msg = message.record
        log = self.logs.setdefault(message.key, [])
        if offset == len(log):
            log.append(msg)
            ctx.save(logs=self.logs)
        ctx.reply(message, CopyOk())

    def on_poll(self, message, sender, ctx):
        msgs = {}
        for key, first in message.offsets.items():
            log = self.logs.get(key, [])
            end = self.copied.get(key, 0) if ctx.me == "n1" else len(log)
            msgs[key] = [[offset, log[offset]] for offset in range(first, end)]
        ctx.reply(message, PollOk(msgs))

    async def on_commit_offsets(self, message, sender, ctx):
        while ctx.me == "n1":
            with suppress(TimeoutError):
                await ctx.rpc("n2", CommitOffsets(message.offsets), timeout_s=1)
                break
        for key, offset in message.offsets.items():
            self.committed[key] = max(offset, self.committed.get(key, 0))
        ctx.save(committed=self.committed)
        ctx.reply(message, CommitOffsetsOk())

    def on_list_committed_offsets(self, message, sender, ctx):
        found = {key: self.committed[key] for key in message.keys if key in self.committed}
        ctx.reply(message, ListCommittedOffsetsOk(found))
