"""One task for each key copies its records in order and moves a saved mark; polls give up to 20 records below it."""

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
        self.pumping, self.waiting = set(), {}
        if ctx.me == "n1":
            for key in list(self.logs):
                ctx.spawn(self.pump(key, ctx))

    async def pump(self, key, ctx):
        if key in self.pumping:
            return
        self.pumping.add(key)
        while (offset := self.safe.get(key, 0)) < len(self.logs[key]):
            await ask(ctx, Copy(key, [offset, self.logs[key][offset]]))
            self.safe[key] = offset + 1
            ctx.save(safe=self.safe)
            if (key, offset) in self.waiting:
                ctx.reply(self.waiting.pop((key, offset)), SendOk(offset))
        self.pumping.discard(key)

    def on_send(self, message, sender, ctx):
        msgs = self.logs.setdefault(message.key, [])
        offset = len(msgs)
        msgs.append(message.msg)
        ctx.save(logs=self.logs)
        if ctx.me == "n1":
            self.waiting[message.key, offset] = message
            ctx.spawn(self.pump(message.key, ctx))
        else:
            ctx.reply(message, SendOk(offset))

    def on_copy(self, message, sender, ctx):
        msgs, (offset, msg) = self.logs.setdefault(message.key, []), message.record
        if offset == len(msgs):
            msgs.append(msg)
            ctx.save(logs=self.logs)
        if offset < len(msgs):
            ctx.reply(message, CopyOk())

    def on_poll(self, message, sender, ctx):
        found = {}
        for key, start in message.offsets.items():
            msgs = self.logs.get(key, [])
            end = self.safe.get(key, 0) if ctx.me == "n1" else len(msgs)
            found[key] = [[at, msgs[at]] for at in range(max(start, 0), end)][:20]
        ctx.reply(message, PollOk(found))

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
