"""Counts who has accepted a value, under whichever ballot: breaks 'chosen when a majority has accepted it under
one ballot': two old, scattered acceptances are no choice, and another value may win later."""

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
class Known:
    value: str


class Paxos(Member):
    def on_start(self, ctx):
        self.nodes = len(ctx.peers) + 1
        self.round = ctx.load("round", 0)
        self.promised = ctx.load("promised", [0, ""])
        self.accepted = ctx.load("accepted", [])
        self.known = ctx.load("known")
        self.waiting, self.promises, self.voters = [], {}, {}
        self.ballot, self.value = [], None

    def on_propose(self, message, sender, ctx):
        self.waiting.append(message)
        if self.known is not None:
            self.answer(self.known, ctx)
        elif len(self.waiting) == 1:
            self.on_timer("prepare", ctx)

    def on_timer(self, name, ctx):
        if not self.waiting:
            return
        self.round = max(self.round, self.promised[0]) + 1
        ctx.save(round=self.round)
        self.ballot, self.promises, self.value = [self.round, ctx.me], {}, None
        self.everybody(Prepare(self.ballot), ctx)
        ctx.set_timer("prepare", 0.1 + 0.4 * ctx.random.random())

    def on_prepare(self, message, sender, ctx):
        if self.known is not None:
            ctx.send(sender, Known(self.known))
        elif message.ballot > self.promised:
            self.promised = message.ballot
            ctx.save(promised=message.ballot)
            ctx.send(sender, Promise(message.ballot, self.accepted))

    def on_promise(self, message, sender, ctx):
        if message.ballot != self.ballot or self.value is not None or not self.waiting:
            return
        self.promises[sender] = message.accepted
        if len(self.promises) > self.nodes / 2:
            heard = [accepted for accepted in self.promises.values() if accepted]
            self.value = max(heard)[1] if heard else self.waiting[0].value
            self.everybody(Accept(self.ballot, self.value), ctx)

    def on_accept(self, message, sender, ctx):
        if message.ballot >= self.promised:
            self.promised, self.accepted = message.ballot, [message.ballot, message.value]
            ctx.save(promised=self.promised, accepted=self.accepted)
            self.everybody(Accepted(message.ballot, message.value), ctx)

    def on_accepted(self, message, sender, ctx):
        voters = self.voters.setdefault(message.value, set())
        voters.add(sender)
        if len(voters) > self.nodes / 2:
            self.learn(message.value, ctx)

    def on_known(self, message, sender, ctx):
        self.learn(message.value, ctx)

    def learn(self, value, ctx):
        if self.known is None:
            self.known = value
            ctx.save(known=value)
        self.answer(value, ctx)
