"""Takes each commit as it comes."""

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
        self.logs, self.committed = ctx.load("logs", {}), ctx.load("committed", {})
        self.confirmed = set()

    async def on_send(self, message, sender, ctx):
        record = [len(self.logs.get(message.key, [])), message.msg]
        self.add(message.key, record, ctx)
        await self.replicated(message.key, ctx)
        ctx.reply(message, SendOk(record[0]))

    def on_copy(self, message, sender, ctx):
        self.add(message.key, message.record, ctx)
        ctx.reply(message, CopyOk())

    def add(self, key, record, ctx):
        log = self.logs.setdefault(key, [])
        if record[0] == len(log):
            log.append(record)
            ctx.save(logs=self.logs)

    async def copied(self, message, ctx):
        while ctx.me == "n1":
            with suppress(TimeoutError):
                return await ctx.rpc("n2", message, timeout_s=0.3)

    async def replicated(self, key, ctx):
        records = list(self.logs.get(key, []))
        for record in records:
            if (key, record[0]) not in self.confirmed:
                await self.copied(Copy(key, record), ctx)
                self.confirmed.add((key, record[0]))
        return records

    async def on_poll(self, message, sender, ctx):
        logs = {key: await self.replicated(key, ctx) for key in message.offsets}
        ctx.reply(message, PollOk({key: [one for one in logs[key] if one[0] >= message.offsets[key]] for key in logs}))

    async def on_commit_offsets(self, message, sender, ctx):
        for key, offset in message.offsets.items():
            self.committed[key] = offset
        ctx.save(committed=self.committed)
        await self.copied(message, ctx)
        ctx.reply(message, CommitOffsetsOk())

    def on_list_committed_offsets(self, message, sender, ctx):
        found = {key: self.committed[key] for key in message.keys if key in self.committed}
        ctx.reply(message, ListCommittedOffsetsOk(found))
