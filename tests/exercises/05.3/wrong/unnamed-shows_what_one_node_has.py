"""A poll at n1 shows records that n2 does not have yet. Breaks 'an offset stands for one message for ever': when
n1 dies, n2 gives the offset that a reader has seen to another message."""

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
        self.logs = ctx.load("logs", {})  # key: list of messages, the offset is the index
        self.safe = ctx.load("safe", {})  # key: how many of them n2 has
        self.committed = ctx.load("committed", {})
        if ctx.me == "n1":
            for key, log in self.logs.items():
                ctx.spawn(self.copy_until(key, len(log), ctx))

    async def copy_until(self, key, count, ctx):
        while (at := self.safe.get(key, 0)) < count:
            try:
                await ctx.rpc("n2", Copy(key, [at, self.logs[key][at]]), 0.1)
            except TimeoutError:
                continue
            self.safe[key] = max(self.safe.get(key, 0), at + 1)
            ctx.save(safe=self.safe)

    async def on_send(self, message, sender, ctx):
        log = self.logs.setdefault(message.key, [])
        offset = len(log)
        log.append(message.msg)
        ctx.save(logs=self.logs)
        if ctx.me == "n1":
            await self.copy_until(message.key, offset + 1, ctx)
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
        for key, start in message.offsets.items():
            log = self.logs.get(key, [])
            end = len(log)
            msgs[key] = [[offset, log[offset]] for offset in range(start, end)]
        ctx.reply(message, PollOk(msgs))

    async def on_commit_offsets(self, message, sender, ctx):
        while ctx.me == "n1":
            try:
                await ctx.rpc("n2", CommitOffsets(message.offsets), 0.1)
                break
            except TimeoutError:
                pass
        for key, offset in message.offsets.items():
            self.committed[key] = max(offset, self.committed.get(key, 0))
        ctx.save(committed=self.committed)
        ctx.reply(message, CommitOffsetsOk())

    def on_list_committed_offsets(self, message, sender, ctx):
        found = {key: self.committed[key] for key in message.keys if key in self.committed}
        ctx.reply(message, ListCommittedOffsetsOk(found))
