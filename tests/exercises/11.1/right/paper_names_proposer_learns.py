"""Send Accepted only to the proposer (model-written)."""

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


class Paxos(Member):
    def on_start(self, ctx):
        self.waiting = []
        self.promised = ctx.load("promised", [0, ""])
        self.accepted = ctx.load("accepted", [])
        self.ballot = None

    def on_propose(self, message, sender, ctx):
        self.waiting.append(message)
        if len(self.waiting) == 1:
            self.start_ballot(ctx)

    def start_ballot(self, ctx):
        number = max(ctx.load("round", 0), self.promised[0]) + 1
        ctx.save(round=number)
        self.ballot = [number, ctx.me]
        self.promises = {}
        self.acceptors = set()
        self.in_phase_2 = False
        self.broadcast(Prepare(self.ballot), ctx)
        ctx.set_timer("retry", ctx.random.uniform(0.15, 0.4))

    def on_timer(self, name, ctx):
        if self.waiting:
            self.start_ballot(ctx)

    def on_prepare(self, message, sender, ctx):
        if message.ballot >= self.promised:
            self.promised = message.ballot
            ctx.save(promised=self.promised)
            ctx.send(sender, Promise(message.ballot, self.accepted))

    def on_promise(self, message, sender, ctx):
        if message.ballot != self.ballot or self.in_phase_2 or not self.waiting:
            return
        self.promises[sender] = message.accepted
        if 2 * len(self.promises) > len(ctx.peers) + 1:
            self.in_phase_2 = True
            highest = max(self.promises.values())
            value = highest[1] if highest else self.waiting[0].value
            self.broadcast(Accept(self.ballot, value), ctx)

    def on_accept(self, message, sender, ctx):
        if message.ballot >= self.promised:
            self.promised = message.ballot
            self.accepted = [message.ballot, message.value]
            ctx.save(promised=self.promised, accepted=self.accepted)
            ctx.send(sender, Accepted(message.ballot, message.value))

    def on_accepted(self, message, sender, ctx):
        if message.ballot == self.ballot:
            self.acceptors.add(sender)
            if 2 * len(self.acceptors) > len(ctx.peers) + 1:
                self.reply_to_clients(message.value, ctx)
