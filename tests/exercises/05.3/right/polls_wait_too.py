"""Before n1 tells anybody of a record, by SendOk or by PollOk, that handler copies all up to it to n2, in order."""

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


async def ask(ctx, request):
    patience = 0.15
    while True:
        try:
            return await ctx.rpc("n2", request, timeout_s=patience)
        except TimeoutError:
            patience = min(patience * 1.2, 0.8)


class Log(Node):
    def on_start(self, ctx):
        self.logs = ctx.load("logs", {})
        self.safe = ctx.load("safe", {})  # n1: how many records of each key n2 has
        self.commits = ctx.load("commits", {})

    async def secure(self, key, end, ctx):
        while ctx.me == "n1" and (offset := self.safe.get(key, 0)) < end:
            await ask(ctx, Copy(key, [offset, self.logs[key][offset]]))
            self.safe[key] = max(self.safe.get(key, 0), offset + 1)
            ctx.save(safe=self.safe)

    async def on_send(self, message, sender, ctx):
        msgs = self.logs.setdefault(message.key, [])
        offset = len(msgs)
        msgs.append(message.msg)
        ctx.save(logs=self.logs)
        await self.secure(message.key, offset + 1, ctx)
        ctx.reply(message, SendOk(offset))

    def on_copy(self, message, sender, ctx):
        msgs, (offset, msg) = self.logs.setdefault(message.key, []), message.record
        if offset == len(msgs):
            msgs.append(msg)
            ctx.save(logs=self.logs)
        if offset < len(msgs):
            ctx.reply(message, CopyOk())

    async def on_poll(self, message, sender, ctx):
        seen = {key: list(self.logs.get(key, [])) for key in message.offsets}
        for key, msgs in seen.items():
            await self.secure(key, len(msgs), ctx)
        ctx.reply(
            message,
            PollOk(
                {
                    key: [[at, msg] for at, msg in enumerate(msgs) if at >= message.offsets[key]]
                    for key, msgs in seen.items()
                }
            ),
        )

    async def on_commit_offsets(self, message, sender, ctx):
        if ctx.me == "n1":
            await ask(ctx, CommitOffsets(dict(message.offsets)))
        for key, offset in message.offsets.items():
            self.commits[key] = max(offset, self.commits.get(key, offset))
        ctx.save(commits=self.commits)
        ctx.reply(message, CommitOffsetsOk())

    def on_list_committed_offsets(self, message, sender, ctx):
        known = {key: self.commits[key] for key in message.keys if key in self.commits}
        ctx.reply(message, ListCommittedOffsetsOk(known))
