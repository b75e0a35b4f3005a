"""n1 hands each request on to n2, which alone numbers and saves. A Send that is sent again gets a second offset."""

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
        self.commits = ctx.load("commits", {})

    async def on_send(self, message, sender, ctx):
        if ctx.me == "n1":
            offset = (await ask(ctx, Send(message.key, message.msg))).offset
        else:
            msgs = self.logs.setdefault(message.key, [])
            offset = len(msgs)
            msgs.append(message.msg)
            ctx.save(logs=self.logs)
        ctx.reply(message, SendOk(offset))

    async def on_poll(self, message, sender, ctx):
        if ctx.me == "n1":
            found = (await ask(ctx, Poll(dict(message.offsets)))).msgs
        else:
            found = {
                key: [[at, msg] for at, msg in enumerate(self.logs.get(key, [])) if at >= start]
                for key, start in message.offsets.items()
            }
        ctx.reply(message, PollOk(found))

    async def on_commit_offsets(self, message, sender, ctx):
        if ctx.me == "n1":
            await ask(ctx, CommitOffsets(dict(message.offsets)))
        else:
            for key, offset in message.offsets.items():
                self.commits[key] = max(offset, self.commits.get(key, offset))
            ctx.save(commits=self.commits)
        ctx.reply(message, CommitOffsetsOk())

    async def on_list_committed_offsets(self, message, sender, ctx):
        if ctx.me == "n1":
            known = (await ask(ctx, ListCommittedOffsets(list(message.keys)))).offsets
        else:
            known = {key: self.commits[key] for key in message.keys if key in self.commits}
        ctx.reply(message, ListCommittedOffsetsOk(known))
