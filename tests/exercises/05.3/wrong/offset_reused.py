"""Keeps its log in memory."""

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
    offsets: dict


@message
class PollOk:
    msgs: dict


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
    record: list


@message
class CopyOk:
    pass


class Log(Node):
    def on_start(self, ctx):
        self.logs, self.committed = {}, ctx.load("committed", {})

    async def on_send(self, message, sender, ctx):
        record = [len(self.logs.get(message.key, [])), message.msg]
        self.add(message.key, record, ctx)
        await self.copied(Copy(message.key, record), ctx)
        ctx.reply(message, SendOk(record[0]))

    def on_copy(self, message, sender, ctx):
        self.add(message.key, message.record, ctx)
        ctx.reply(message, CopyOk())

    def add(self, key, record, ctx):
        log = self.logs.setdefault(key, [])
        if record not in log:
            log.append(record)
            log.sort()

    async def copied(self, message, ctx):
        while ctx.me == "n1":
            with suppress(TimeoutError):
                return await ctx.rpc("n2", message, timeout_s=0.3)

    def on_poll(self, message, sender, ctx):
        logs = {key: self.logs.get(key, []) for key in message.offsets}
        ctx.reply(message, PollOk({key: [one for one in logs[key] if one[0] >= message.offsets[key]] for key in logs}))

    async def on_commit_offsets(self, message, sender, ctx):
        for key, offset in message.offsets.items():
            self.committed[key] = max(offset, self.committed.get(key, 0))
        ctx.save(committed=self.committed)
        await self.copied(message, ctx)
        ctx.reply(message, CommitOffsetsOk())

    def on_list_committed_offsets(self, message, sender, ctx):
        found = {key: self.committed[key] for key in message.keys if key in self.committed}
        ctx.reply(message, ListCommittedOffsetsOk(found))
