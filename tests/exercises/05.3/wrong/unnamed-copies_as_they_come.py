"""n2 adds each copy at the end of its log: of two that overtake each other, the later one stands first."""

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

    async def copied(self, message, ctx):
        while ctx.me == "n1":
            try:
                return await ctx.rpc("n2", message, timeout_s=0.2)
            except TimeoutError:
                pass

    async def on_send(self, message, sender, ctx):
        log = self.logs.setdefault(message.key, [])
        record = [len(log), message.msg]
        log.append(record)
        ctx.save(logs=self.logs)
        await self.copied(Copy(message.key, record), ctx)
        ctx.reply(message, SendOk(record[0]))

    def on_copy(self, message, sender, ctx):
        log = self.logs.setdefault(message.key, [])
        if message.record not in log:
            log.append(message.record)
            ctx.save(logs=self.logs)
        ctx.reply(message, CopyOk())

    async def on_poll(self, message, sender, ctx):
        found = {key: self.logs.get(key, [])[offset:] for key, offset in message.offsets.items()}
        for key, records in found.items():
            for record in records:
                await self.copied(Copy(key, record), ctx)
        ctx.reply(message, PollOk(found))

    async def on_commit_offsets(self, message, sender, ctx):
        for key, offset in message.offsets.items():
            self.committed[key] = max(offset, self.committed.get(key, 0))
        ctx.save(committed=self.committed)
        await self.copied(message, ctx)
        ctx.reply(message, CommitOffsetsOk())

    def on_list_committed_offsets(self, message, sender, ctx):
        found = {key: self.committed[key] for key in message.keys if key in self.committed}
        ctx.reply(message, ListCommittedOffsetsOk(found))
