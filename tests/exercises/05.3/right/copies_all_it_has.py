"""Copies all that it has, with a number that grows, so that an old copy does not replace a newer one."""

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
class State:
    number: int
    logs: dict
    committed: dict


@message
class Have:
    number: int


class Log(Node):
    def on_start(self, ctx):
        self.number, self.logs, self.committed = ctx.load("state", [0, {}, {}])
        self.confirmed, self.waiting = 0, []
        ctx.set_timer("copy", 0.2)

    def changed(self, message, answer, ctx):
        self.number += 1 if ctx.me == "n1" else 1_000_000  # what n1 has sent before it died is older than that
        ctx.save(state=[self.number, self.logs, self.committed])
        self.answer(message, answer, ctx)

    def answer(self, message, answer, ctx):
        """As soon as both nodes have what it says."""
        self.waiting.append((self.number, message, answer))
        self.tell(ctx)

    def tell(self, ctx):
        if ctx.me == "n1":
            ctx.send("n2", State(self.number, self.logs, self.committed))
        else:
            self.confirm(self.number, ctx)

    def confirm(self, number, ctx):
        for needed, request, answer in self.waiting:
            if needed <= number:
                ctx.reply(request, answer)
        self.waiting = [one for one in self.waiting if one[0] > number]

    def on_timer(self, name, ctx):
        if self.waiting:
            self.tell(ctx)
        ctx.set_timer("copy", 0.2)

    def on_state(self, message, sender, ctx):
        if message.number > self.number:
            self.number, self.logs, self.committed = message.number, message.logs, message.committed
            ctx.save(state=[self.number, self.logs, self.committed])
        ctx.send(sender, Have(self.number))

    def on_have(self, message, sender, ctx):
        self.confirm(message.number, ctx)

    def on_send(self, message, sender, ctx):
        log = self.logs.setdefault(message.key, [])
        log.append(message.msg)
        self.changed(message, SendOk(len(log) - 1), ctx)

    def on_poll(self, message, sender, ctx):
        found = {}
        for key, start in message.offsets.items():
            found[key] = [[offset, msg] for offset, msg in enumerate(self.logs.get(key, [])) if offset >= start][:2]
        self.answer(message, PollOk(found), ctx)

    def on_commit_offsets(self, message, sender, ctx):
        for key, offset in message.offsets.items():
            if offset > self.committed.get(key, -1):
                self.committed[key] = offset
        self.changed(message, CommitOffsetsOk(), ctx)

    def on_list_committed_offsets(self, message, sender, ctx):
        there = self.committed.keys() & set(message.keys)
        ctx.reply(message, ListCommittedOffsetsOk({key: self.committed[key] for key in there}))
