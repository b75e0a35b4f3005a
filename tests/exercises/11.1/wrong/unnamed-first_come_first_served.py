"""Breaks “also when several ask at once”: there is one phase only, each node votes once for the first value that
it hears of; if the votes are split nobody ever has a majority."""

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
        self.vote = ctx.load("vote")
        self.votes = {}
        self.chosen = None

    def on_propose(self, message, sender, ctx):
        self.waiting.append(message)
        if self.chosen is not None:
            self.answer(self.chosen, ctx)
        else:
            self.everybody(Accept([], message.value), ctx)
            ctx.set_timer("again", 0.2)

    def on_timer(self, name, ctx):
        if self.waiting:
            self.everybody(Accept([], self.waiting[0].value), ctx)
            ctx.set_timer("again", 0.2)

    def on_accept(self, message, sender, ctx):
        if self.vote is None:
            self.vote = message.value
            ctx.save(vote=self.vote)
        self.everybody(Accepted([], self.vote), ctx)

    def on_accepted(self, message, sender, ctx):
        self.votes[sender] = message.value
        if list(self.votes.values()).count(message.value) > (len(ctx.peers) + 1) / 2:
            self.chosen = message.value
            self.answer(self.chosen, ctx)
