"""Acceptors tell all nodes what they accept; each counts votes per ballot and saves what is chosen."""

from labsupport import Node, message


@message
class Propose:
    value: str


@message
class Chosen:
    value: str


@message
class Prepare:
    ballot: list


@message
class Promise:
    ballot: list
    accepted: list


@message
class Accept:
    ballot: list
    value: str


@message
class Accepted:
    ballot: list
    value: str


class Member(Node):
    def everybody(self, message, ctx):
        for node in (ctx.me, *ctx.peers):
            ctx.send(node, message)

    def answer(self, value, ctx):
        while self.waiting:
            ctx.reply(self.waiting.pop(), Chosen(value))


@message
class Nack:
    promised: list


class Paxos(Member):
    def on_start(self, ctx):
        self.promised = ctx.load("promised", [0, ""])
        self.accepted = ctx.load("accepted", [[0, ""], None])
        self.round = ctx.load("round", 0)
        self.quorum = (len(ctx.peers) + 1) // 2 + 1
        self.waiting, self.chosen = [], None
        self.chosen = ctx.load("chosen", None)
        self.promises, self.votes = {}, {}

    def on_propose(self, message, sender, ctx):
        self.waiting.append(message)
        if self.chosen is not None:
            self.answer(self.chosen, ctx)
        elif len(self.waiting) == 1:
            ctx.set_timer("try", ctx.random.uniform(0.001, 0.05))

    def on_timer(self, name, ctx):
        if self.waiting:
            ballot = self.next_ballot(ctx)
            self.promises[ballot[0]] = {}
            self.everybody(Prepare(ballot), ctx)
            ctx.set_timer("try", ctx.random.uniform(0.1, 0.3))

    def on_promise(self, message, sender, ctx):
        promises = self.promises.get(message.ballot[0])
        if promises is not None and self.waiting:
            promises[sender] = message.accepted
            if len(promises) >= self.quorum:
                del self.promises[message.ballot[0]]
                old = [pair for pair in promises.values() if pair[1] is not None]
                self.everybody(Accept(message.ballot, max(old)[1] if old else self.waiting[0].value), ctx)

    def on_accepted(self, message, sender, ctx):
        voters = self.votes.setdefault(tuple(message.ballot), set())
        voters.add(sender)
        if len(voters) >= self.quorum and self.chosen is None:
            self.chosen = message.value
            ctx.save(chosen=self.chosen)
            self.answer(self.chosen, ctx)

    def next_ballot(self, ctx):
        self.round = max(self.round, self.promised[0]) + 1
        ctx.save(round=self.round)
        return [self.round, ctx.me]

    def on_nack(self, message, sender, ctx):
        self.round = max(self.round, message.promised[0])

    def on_prepare(self, message, sender, ctx):
        if message.ballot >= self.promised:
            self.promised = message.ballot
            ctx.save(promised=self.promised)
            ctx.reply(message, Promise(message.ballot, self.accepted))
        else:
            ctx.reply(message, Nack(self.promised))

    def on_accept(self, message, sender, ctx):
        if message.ballot >= self.promised:
            self.promised, self.accepted = message.ballot, [message.ballot, message.value]
            ctx.save(promised=self.promised, accepted=self.accepted)
            self.everybody(Accepted(message.ballot, message.value), ctx)
        else:
            ctx.reply(message, Nack(self.promised))
