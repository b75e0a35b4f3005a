"""As in Kafka, n2 polls n1 again and again; the offsets that it asks for tell n1 what is safe to speak of."""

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
        self.waiting = []
        if ctx.me == "n2":
            ctx.set_timer("fetch", 0.01)

    def on_timer(self, name, ctx):
        ctx.send("n1", Poll({key: len(msgs) for key, msgs in self.logs.items()}))
        ctx.set_timer("fetch", 0.05)

    def on_poll_ok(self, message, sender, ctx):
        for key, records in message.msgs.items():
            msgs = self.logs.setdefault(key, [])
            for offset, msg in records:
                if offset == len(msgs):
                    msgs.append(msg)
        if message.msgs:
            ctx.save(logs=self.logs)

    def fetched(self, message, ctx):
        for key, count in message.offsets.items():
            if count > self.safe.get(key, 0):
                self.safe[key] = count
                ctx.save(safe=self.safe)
        waiting, self.waiting = self.waiting, []
        for request, offset in waiting:
            if offset < self.safe.get(request.key, 0):
                ctx.reply(request, SendOk(offset))
            else:
                self.waiting.append((request, offset))
        news = {
            key: [[at, msgs[at]] for at in range(self.safe.get(key, 0), len(msgs))]
            for key, msgs in self.logs.items()
            if len(msgs) > self.safe.get(key, 0)
        }
        ctx.reply(message, PollOk(news))

    def on_send(self, message, sender, ctx):
        msgs = self.logs.setdefault(message.key, [])
        offset = len(msgs)
        msgs.append(message.msg)
        ctx.save(logs=self.logs)
        if ctx.me == "n1":
            self.waiting.append((message, offset))
        else:
            ctx.reply(message, SendOk(offset))

    def on_poll(self, message, sender, ctx):
        if sender == "n2":
            self.fetched(message, ctx)
            return
        found = {}
        for key, start in message.offsets.items():
            msgs = self.logs.get(key, [])
            end = self.safe.get(key, 0) if ctx.me == "n1" else len(msgs)
            found[key] = [[at, msgs[at]] for at in range(max(start, 0), end)]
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
