"""A node knows of its ballot when it has promised it to itself; nobody promises one twice, but messages come twice."""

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
        self.waiting = []
        self.promised = ctx.load("promised", [0, ""])
        self.accepted = ctx.load("accepted", [[0, ""], ""])
        self.chosen = None
        self.ballot = None

    def on_propose(self, message, sender, ctx):
        self.waiting.append(message)
        if self.chosen:
            self.answer(self.chosen, ctx)
        else:
            self.value = message.value
            self.begin(ctx)

    def begin(self, ctx):
        self.ballot = [self.promised[0] + 1, ctx.me]
        self.promises = {}
        self.votes = set()
        self.everybody(Prepare(self.ballot), ctx)
        ctx.set_timer("again", 0.1)

    def on_timer(self, name, ctx):
        if self.waiting:
            self.begin(ctx)

    def on_prepare(self, message, sender, ctx):
        if message.ballot > self.promised:
            self.promised = message.ballot
            ctx.save(promised=self.promised)
            ctx.reply(message, Promise(message.ballot, self.accepted))

    def on_promise(self, message, sender, ctx):
        if message.ballot == self.ballot:
            self.promises[sender] = message.accepted
            if len(self.promises) == len(ctx.peers) // 2 + 1:
                _, value = max(self.promises.values())
                self.everybody(Accept(self.ballot, value or self.value), ctx)

    def on_accept(self, message, sender, ctx):
        if message.ballot >= self.promised:
            self.promised = message.ballot
            self.accepted = [message.ballot, message.value]
            ctx.save(promised=self.promised, accepted=self.accepted)
            ctx.reply(message, Accepted(message.ballot, message.value))

    def on_accepted(self, message, sender, ctx):
        if message.ballot == self.ballot:
            self.votes.add(sender)
            if len(self.votes) > (len(ctx.peers) + 1) / 2:
                self.chosen = message.value
                self.answer(self.chosen, ctx)
