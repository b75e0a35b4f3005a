"""The code that several wrong answers to 05.3 share. Each adds its own mistake with `edited_answer`."""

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
        self.logs, self.shared = ctx.load("logs", {}), ctx.load("shared", {})
        self.committed = ctx.load("committed", {})

    async def tell(self, question, ctx):
        while ctx.me == "n1":
            with suppress(TimeoutError):
                return await ctx.rpc("n2", question, timeout_s=0.5)

    async def on_send(self, message, sender, ctx):
        key, log = message.key, self.logs.setdefault(message.key, [])
        offset = len(log)
        log.append(message.msg)
        ctx.save(logs=self.logs)
        while ctx.me == "n1" and (first := self.shared.get(key, 0)) <= offset:
            await self.tell(Copy(key, [first, log[first]]), ctx)
            self.shared[key] = max(first + 1, self.shared.get(key, 0))
            ctx.save(shared=self.shared)
        ctx.reply(message, SendOk(offset))

    def on_copy(self, message, sender, ctx):
        log = self.logs.setdefault(message.key, [])
        if message.record[0] == len(log):
            log.append(message.record[1])
            ctx.save(logs=self.logs)
        ctx.reply(message, CopyOk())

    def on_poll(self, message, sender, ctx):
        ends = self.shared if ctx.me == "n1" else {key: len(log) for key, log in self.logs.items()}
        told = {key: range(start, ends.get(key, 0)) for key, start in message.offsets.items()}
        ctx.reply(message, PollOk({key: [[at, self.logs[key][at]] for at in places] for key, places in told.items()}))

    async def on_commit_offsets(self, message, sender, ctx):
        await self.tell(CommitOffsets(message.offsets), ctx)
        for key, offset in message.offsets.items():
            self.committed[key] = max(offset, self.committed.get(key, 0))
        ctx.save(committed=self.committed)
        ctx.reply(message, CommitOffsetsOk())

    def on_list_committed_offsets(self, message, sender, ctx):
        ctx.reply(message, ListCommittedOffsetsOk({k: self.committed[k] for k in message.keys if k in self.committed}))
