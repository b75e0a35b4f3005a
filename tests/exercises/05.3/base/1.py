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
        self.logs = ctx.load("logs", {})  # for each key its records, [offset, msg]
        self.commits = ctx.load("commits", {})
        self.copied = ctx.load("copied", {})  # for each key up to which offset n2 has them
        if ctx.me == "n1":
            for key in self.logs:
                ctx.spawn(self.copy(key, self.end(key), ctx))

    def end(self, key):
        return self.logs[key][-1][0] + 1 if self.logs.get(key) else 0

    async def ask_n2(self, request, ctx):
        while True:
            with suppress(TimeoutError):
                return await ctx.rpc("n2", request)

    async def copy(self, key, end, ctx):
        while (offset := self.copied.get(key, 0)) < end:
            await self.ask_n2(Copy(key, self.logs[key][offset]), ctx)
            self.copied[key] = max(offset + 1, self.copied.get(key, 0))
            ctx.save(copied=self.copied)

    def on_copy(self, message, sender, ctx):
        if message.record[0] >= self.end(message.key):  # else it has come before
            self.logs.setdefault(message.key, []).append(message.record)
            ctx.save(logs=self.logs)
        ctx.reply(message, CopyOk())

    async def on_send(self, message, sender, ctx):
        offset = self.end(message.key)
        self.logs.setdefault(message.key, []).append([offset, message.msg])
        ctx.save(logs=self.logs)
        if ctx.me == "n1":
            await self.copy(message.key, offset + 1, ctx)
        ctx.reply(message, SendOk(offset))

    def on_poll(self, message, sender, ctx):
        msgs = {}
        for key, start in message.offsets.items():
            end = self.copied.get(key, 0) if ctx.me == "n1" else self.end(key)
            msgs[key] = [record for record in self.logs.get(key, []) if start <= record[0] < end]
        ctx.reply(message, PollOk(msgs))

    async def on_commit_offsets(self, message, sender, ctx):
        if ctx.me == "n1":
            await self.ask_n2(CommitOffsets(message.offsets), ctx)
        for key, offset in message.offsets.items():
            self.commits[key] = max(offset, self.commits.get(key, 0))
        ctx.save(commits=self.commits)
        ctx.reply(message, CommitOffsetsOk())

    def on_list_committed_offsets(self, message, sender, ctx):
        found = {key: self.commits[key] for key in message.keys if key in self.commits}
        ctx.reply(message, ListCommittedOffsetsOk(found))
