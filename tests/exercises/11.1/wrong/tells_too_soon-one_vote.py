"""It takes a value for chosen when the first node has accepted it."""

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


class Paxos(Member):
    def on_start(self, ctx):
        self.promised, self.accepted = ctx.load("promised", [0, ""]), ctx.load("accepted", [])
        self.waiting = []

    def on_propose(self, message, sender, ctx):
        self.waiting.append(message)
        self.on_timer("again", ctx)

    def on_timer(self, name, ctx):
        if self.waiting:
            self.ballot = self.promised = [self.promised[0] + 1, ctx.me]
            ctx.save(promised=self.promised)
            self.promises, self.votes = {}, set()
            self.everybody(Prepare(self.ballot), ctx)
            ctx.set_timer("again", ctx.random.uniform(0.2, 0.8))

    def on_prepare(self, message, sender, ctx):
        if message.ballot >= self.promised:
            self.promised = message.ballot
            ctx.save(promised=self.promised)
            ctx.send(sender, Promise(message.ballot, self.accepted))

    def on_promise(self, message, sender, ctx):
        if self.waiting and message.ballot == self.ballot:
            self.promises[sender] = message.accepted
            if len(self.promises) == len(ctx.peers) // 2 + 1:
                _, value = max(self.promises.values()) or [None, self.waiting[0].value]
                self.everybody(Accept(self.ballot, value), ctx)

    def on_accept(self, message, sender, ctx):
        if message.ballot >= self.promised:
            self.promised, self.accepted = message.ballot, [message.ballot, message.value]
            ctx.save(promised=self.promised, accepted=self.accepted)
            ctx.send(sender, Accepted(message.ballot, message.value))

    def on_accepted(self, message, sender, ctx):
        if self.waiting and message.ballot == self.ballot:
            self.votes.add(sender)
            if self.votes:
                self.answer(message.value, ctx)
