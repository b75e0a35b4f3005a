"""Asks the copy once; what it has no answer for leaves a gap, over which a poll steps."""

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
        self.logs, self.next = ctx.load("logs", {}), ctx.load("next", {})
        self.committed, self.busy = ctx.load("committed", {}), set()

    async def on_send(self, message, sender, ctx):
        key = message.key
        while key in self.busy:
            await ctx.sleep(0.01)
        self.busy.add(key)
        record = [self.next.get(key, 0), message.msg]
        self.next[key] = record[0] + 1
        ctx.save(next=self.next)
        with suppress(TimeoutError):  # else nobody has it, or n2 alone, and its offset stays empty
            if ctx.me == "n1":
                await ctx.rpc("n2", Copy(key, record), timeout_s=0.3)
            self.logs.setdefault(key, []).append(record)
            ctx.save(logs=self.logs)
            ctx.reply(message, SendOk(record[0]))
        self.busy.discard(key)

    def on_copy(self, message, sender, ctx):
        if message.record[0] >= self.next.get(message.key, 0):
            self.next[message.key] = message.record[0] + 1
            self.logs.setdefault(message.key, []).append(message.record)
            ctx.save(logs=self.logs, next=self.next)
        ctx.reply(message, CopyOk())

    async def on_commit_offsets(self, message, sender, ctx):
        while ctx.me == "n1":
            with suppress(TimeoutError):
                await ctx.rpc("n2", message, timeout_s=0.3)
                break
        for key, offset in message.offsets.items():
            self.committed[key] = max(offset, self.committed.get(key, 0))
        ctx.save(committed=self.committed)
        ctx.reply(message, CommitOffsetsOk())

    def on_list_committed_offsets(self, message, sender, ctx):
        found = {key: self.committed[key] for key in message.keys if key in self.committed}
        ctx.reply(message, ListCommittedOffsetsOk(found))

    def on_poll(self, message, sender, ctx):
        logs = {key: self.logs.get(key, []) for key in message.offsets}
        ctx.reply(message, PollOk({key: [one for one in logs[key] if one[0] >= message.offsets[key]] for key in logs}))
