"""Reject low ballots explicitly and let every node learn the value (model-written)."""

from labsupport import message
from labsupport.lessons.l11_paxos_zab.nodes import Member


@message
class Prepare:
    ballot: list


@message
class Promise:
    ballot: list
    accepted: list  # This is [ballot, value] for the last accepted proposal, or [] if none.


@message
class Accept:
    ballot: list
    value: str


@message
class Accepted:
    ballot: list
    value: str


@message
class Nack:
    promised: list


class Paxos(Member):
    def on_start(self, ctx):
        self.waiting = []
        self.disk = ctx.load("paxos", {"round": 0, "promised": [], "accepted": []})
        self.highest_round = 0
        self.promises = None
        self.tally = {}
        self.chosen = []

    def store(self, ctx, **changes):
        self.disk = {**self.disk, **changes}
        ctx.save(paxos=self.disk)

    def on_propose(self, message, sender, ctx):
        self.waiting.append(message)
        if self.chosen:
            self.reply_to_clients(self.chosen[0], ctx)
        elif len(self.waiting) == 1:
            self.on_timer("retry", ctx)

    def on_timer(self, name, ctx):
        if self.waiting:
            self.store(ctx, round=max(self.disk["round"], self.highest_round) + 1)
            self.promises = {}
            self.own_value = self.waiting[0].value
            ctx.set_timer("retry", 0.1 + 0.3 * ctx.random.random())
            self.broadcast(Prepare([self.disk["round"], ctx.me]), ctx)

    def on_nack(self, message, sender, ctx):
        self.highest_round = max(self.highest_round, message.promised[0])

    def on_prepare(self, message, sender, ctx):
        if message.ballot > self.disk["promised"]:
            self.store(ctx, promised=message.ballot)
            ctx.send(sender, Promise(message.ballot, self.disk["accepted"]))
        else:
            ctx.send(sender, Nack(self.disk["promised"]))

    def on_promise(self, message, sender, ctx):
        if self.promises is None or message.ballot != [self.disk["round"], ctx.me]:
            return
        self.promises[sender] = message.accepted
        if len(self.promises) > (len(ctx.peers) + 1) // 2:
            _, value = max([[[], self.own_value], *self.promises.values()])
            self.promises = None
            self.broadcast(Accept(message.ballot, value), ctx)

    def on_accept(self, message, sender, ctx):
        if message.ballot >= self.disk["promised"]:
            self.store(ctx, promised=message.ballot, accepted=[message.ballot, message.value])
            self.broadcast(Accepted(message.ballot, message.value), ctx)

    def on_accepted(self, message, sender, ctx):
        acceptors = self.tally.setdefault(str(message.ballot), set())
        acceptors.add(sender)
        if len(acceptors) > (len(ctx.peers) + 1) // 2:
            self.chosen = [message.value]
            self.reply_to_clients(message.value, ctx)
