"""Takes the record out again when the other node does not answer for half a second, and refuses. Breaks "an offset
stands for one message for ever": only the answer was lost, n2 has the record, and the next one gets its offset."""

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
        self.copied = ctx.load("copied", {})  # how many records of a key the other node has

    async def tell(self, request, ctx):
        for _ in range(5):
            try:
                return await ctx.rpc(ctx.peers[0], request, 0.1)
            except TimeoutError:
                pass
        raise TimeoutError("the other node does not answer")

    async def level(self, key, end, ctx):
        while ctx.me == "n1" and (offset := self.copied.get(key, 0)) < min(end, len(self.logs[key])):
            await self.tell(Copy(key, [offset, self.logs[key][offset]]), ctx)
            self.copied[key] = max(offset + 1, self.copied.get(key, 0))
            ctx.save(copied=self.copied)

    async def on_send(self, message, sender, ctx):
        log = self.logs.setdefault(message.key, [])
        offset = len(log)
        log.append(message.msg)
        ctx.save(logs=self.logs)
        try:
            await self.level(message.key, offset + 1, ctx)
        except TimeoutError:
            del log[offset:]
            ctx.save(logs=self.logs)
            return
        ctx.reply(message, SendOk(offset))

    def on_copy(self, message, sender, ctx):
        offset, msg = message.record
        log = self.logs.setdefault(message.key, [])
        if offset == len(log):
            log.append(msg)
            ctx.save(logs=self.logs)
        ctx.reply(message, CopyOk())

    async def on_poll(self, message, sender, ctx):
        msgs = {}
        for key, begin in message.offsets.items():
            log = self.logs.get(key, [])
            end = self.copied.get(key, 0) if ctx.me == "n1" else len(log)
            msgs[key] = [[offset, log[offset]] for offset in range(begin, min(end, len(log)))]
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
