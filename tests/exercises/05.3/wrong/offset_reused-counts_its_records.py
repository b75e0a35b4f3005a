"""Copies travel side by side, and n2 may lack one before the last. It takes the number of its records for the next
offset, which n1 has given to somebody, and not the last offset and one."""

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
        self.logs = ctx.load("logs", {})  # for each key a list of [offset, msg]
        self.committed = ctx.load("committed", {})
        self.on_both = ctx.load("on_both", {})  # for each key the offsets that n2 has, too
        if ctx.me == "n1":
            for key, log in self.logs.items():
                for record in log:
                    if record[0] not in self.on_both.get(key, []):
                        ctx.spawn(self.copy(key, record, ctx))

    async def ask_n2(self, question, ctx):
        while True:
            with suppress(TimeoutError):
                return await ctx.rpc("n2", question, timeout_s=0.5)

    async def copy(self, key, record, ctx):
        await self.ask_n2(Copy(key, record), ctx)
        self.on_both.setdefault(key, []).append(record[0])
        ctx.save(on_both=self.on_both)

    async def on_send(self, message, sender, ctx):
        log = self.logs.setdefault(message.key, [])
        record = [len(log), message.msg]
        log.append(record)
        ctx.save(logs=self.logs)
        if ctx.me == "n1":
            await self.copy(message.key, record, ctx)
        ctx.reply(message, SendOk(record[0]))

    def on_copy(self, message, sender, ctx):
        log = self.logs.setdefault(message.key, [])
        if all(offset != message.record[0] for offset, _ in log):
            log.append(message.record)
            log.sort(key=lambda record: record[0])
            ctx.save(logs=self.logs)
        ctx.reply(message, CopyOk())

    def on_poll(self, message, sender, ctx):
        msgs = {}
        for key, first in message.offsets.items():
            msgs[key] = []
            for offset, msg in self.logs.get(key, []):
                if ctx.me == "n1" and offset not in self.on_both.get(key, []):
                    break  # n2 does not have it yet
                if offset >= first:
                    msgs[key].append([offset, msg])
        ctx.reply(message, PollOk(msgs))

    async def on_commit_offsets(self, message, sender, ctx):
        if ctx.me == "n1":
            await self.ask_n2(CommitOffsets(message.offsets), ctx)
        for key, offset in message.offsets.items():
            self.committed[key] = max(offset, self.committed.get(key, 0))
        ctx.save(committed=self.committed)
        ctx.reply(message, CommitOffsetsOk())

    def on_list_committed_offsets(self, message, sender, ctx):
        found = {key: self.committed[key] for key in message.keys if key in self.committed}
        ctx.reply(message, ListCommittedOffsetsOk(found))
