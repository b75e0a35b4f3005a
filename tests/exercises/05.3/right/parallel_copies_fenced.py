"""Copies records side by side, and tells only of the unbroken part that n2 has. n2 may have gaps, and takes no
copies once a client has asked it."""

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
        self.logs = ctx.load("logs", {})  # for each key its records, sorted by offset
        self.safe = ctx.load("safe", {})  # n1: for each key, n2 has everything below this offset
        self.commits = ctx.load("commits", {})
        self.copied = set()
        if ctx.me == "n1":
            for key, records in self.logs.items():
                for record in records[self.safe.get(key, 0) :]:
                    ctx.spawn(self.replicate(key, record, ctx))

    async def replicate(self, key, record, ctx):
        await ask(ctx, Copy(key, list(record)))
        self.copied.add((key, record[0]))
        while (key, self.safe.get(key, 0)) in self.copied:
            self.safe[key] = self.safe.get(key, 0) + 1
        ctx.save(safe=self.safe)

    async def on_send(self, message, sender, ctx):
        records = self.logs.setdefault(message.key, [])
        offset = records[-1][0] + 1 if records else 0
        records.append([offset, message.msg])
        ctx.save(logs=self.logs, asked=True)
        if ctx.me == "n1":
            await self.replicate(message.key, [offset, message.msg], ctx)
            while self.safe.get(message.key, 0) <= offset:
                await ctx.sleep(0.02)
        ctx.reply(message, SendOk(offset))

    def on_copy(self, message, sender, ctx):
        if ctx.load("asked", False):  # a client was here: n1 is dead, and this is a straggler
            return
        records = dict(self.logs.get(message.key, []))
        records[message.record[0]] = message.record[1]
        self.logs[message.key] = [[offset, records[offset]] for offset in sorted(records)]
        ctx.save(logs=self.logs)
        ctx.reply(message, CopyOk())

    def on_poll(self, message, sender, ctx):
        ctx.save(asked=True)
        found = {}
        for key, start in message.offsets.items():
            records = self.logs.get(key, [])
            if ctx.me == "n1":
                records = records[: self.safe.get(key, 0)]
            found[key] = [[offset, msg] for offset, msg in records if offset >= start]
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
