"""The code that several wrong answers to 05.3 share. Each adds its own mistake with `edited_answer`."""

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
        self.copied = ctx.load("copied", {})
        self.committed = ctx.load("committed", {})

    async def second(self, request, ctx):
        while ctx.me == "n1":
            try:
                return await ctx.rpc("n2", request, 0.1)
            except TimeoutError:
                pass

    async def on_send(self, message, sender, ctx):
        log = self.logs.setdefault(message.key, [])
        offset = len(log)
        log.append(message.msg)
        ctx.save(logs=self.logs)
        while ctx.me == "n1" and self.copied.get(message.key, 0) <= offset:
            number = self.copied.get(message.key, 0)
            await self.second(Copy(message.key, [number, log[number]]), ctx)
            self.copied[message.key] = max(number + 1, self.copied.get(message.key, 0))
            ctx.save(copied=self.copied)
        ctx.reply(message, SendOk(offset))

    def on_copy(self, message, sender, ctx):
        offset, msg = message.record
        log = self.logs.setdefault(message.key, [])
        if offset == len(log):
            log.append(msg)
            ctx.save(logs=self.logs)
        if offset < len(log):
            ctx.reply(message, CopyOk())

    def on_poll(self, message, sender, ctx):
        found = {}
        for key, start in message.offsets.items():
            log = self.logs.get(key, [])
            end = self.copied.get(key, 0) if ctx.me == "n1" else len(log)
            found[key] = [[offset, log[offset]] for offset in range(start, end)]
        ctx.reply(message, PollOk(found))

    async def on_commit_offsets(self, message, sender, ctx):
        await self.second(CommitOffsets(message.offsets), ctx)
        for key, offset in message.offsets.items():
            self.committed[key] = max(offset, self.committed.get(key, 0))
        ctx.save(committed=self.committed)
        ctx.reply(message, CommitOffsetsOk())

    def on_list_committed_offsets(self, message, sender, ctx):
        ctx.reply(message, ListCommittedOffsetsOk({k: self.committed[k] for k in message.keys if k in self.committed}))
