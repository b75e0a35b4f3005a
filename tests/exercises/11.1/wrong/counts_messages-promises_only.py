"""It counts promises, and a promise that comes twice counts twice; of votes it counts who has given them."""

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
        self.promised, self.accepted = ctx.load("vote", [[0, ""], []])
        self.waiting, self.chosen, self.mine, self.top = [], None, None, 0

    def vote(self, promised, accepted, ctx):
        self.promised, self.accepted = promised, accepted
        ctx.save(vote=[promised, accepted])

    def on_propose(self, message, sender, ctx):
        self.waiting.append(message)
        if len(self.waiting) == 1:
            self.on_timer("again", ctx)

    def on_timer(self, name, ctx):
        if self.chosen is not None:
            self.answer(self.chosen, ctx)
        elif self.waiting:
            self.mine, self.value, self.told, self.yes = [max(self.top, self.promised[0]) + 1, ctx.me], None, [], set()
            self.vote(self.mine, self.accepted, ctx)
            self.everybody(Prepare(self.mine), ctx)
            ctx.set_timer("again", ctx.random.uniform(0.1, 0.4))

    def on_prepare(self, message, sender, ctx):
        if message.ballot > self.promised:
            self.vote(message.ballot, self.accepted, ctx)
        ctx.reply(message, Promise(self.promised, self.accepted))

    def on_promise(self, message, sender, ctx):
        self.top = max(self.top, message.ballot[0])
        if message.ballot == self.mine and self.value is None:
            self.told.append(message.accepted)
            if len(self.told) > (len(ctx.peers) + 1) / 2:
                self.value = (max(self.told) or [None, self.waiting[0].value])[1]
                self.everybody(Accept(self.mine, self.value), ctx)

    def on_accept(self, message, sender, ctx):
        if message.ballot >= self.promised:
            self.vote(message.ballot, [message.ballot, message.value], ctx)
            ctx.reply(message, Accepted(message.ballot, message.value))

    def on_accepted(self, message, sender, ctx):
        if message.ballot == self.mine:
            self.yes.add(sender)
            if len(self.yes) > (len(ctx.peers) + 1) / 2:
                self.everybody(Chosen(message.value), ctx)

    def on_chosen(self, message, sender, ctx):
        self.chosen, self.mine = message.value, None
        self.answer(self.chosen, ctx)
