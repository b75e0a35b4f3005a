"""Whoever accepts tells all nodes, and each counts the votes by ballot; a node that knows the result answers at
once, also a Prepare of somebody who does not know it yet."""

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
        self.state = ctx.load("state", {"promised": [0, ""], "ballot": [0, ""], "value": None, "chosen": None})
        self.waiting = []
        self.mine = None
        self.promises = {}
        self.votes = {}
        self.seen = self.state["promised"][0]

    def keep(self, ctx, **changes):
        self.state = {**self.state, **changes}
        ctx.save(state=self.state)

    def on_propose(self, message, sender, ctx):
        self.waiting.append(message)
        if self.state["chosen"] is None:
            self.prepare(ctx)
        else:
            self.answer(self.state["chosen"], ctx)

    def prepare(self, ctx):
        self.seen = max(self.seen, self.state["promised"][0]) + 1
        self.mine, self.promises = [self.seen, ctx.me], {}
        self.keep(ctx, promised=self.mine)  # so that it is never used again
        self.everybody(Prepare(self.mine), ctx)
        ctx.set_timer("retry", ctx.random.uniform(0.15, 0.5))

    def on_timer(self, name, ctx):
        if self.state["chosen"] is None:
            self.prepare(ctx)

    def on_prepare(self, message, sender, ctx):
        if self.state["chosen"] is not None:
            ctx.send(sender, Chosen(self.state["chosen"]))
        elif message.ballot >= self.state["promised"]:
            self.keep(ctx, promised=message.ballot)
            ctx.send(sender, Promise(message.ballot, [self.state["ballot"], self.state["value"]]))
        else:
            ctx.send(sender, Promise(self.state["promised"], []))  # no promise, but a hint

    def on_promise(self, message, sender, ctx):
        self.seen = max(self.seen, message.ballot[0])
        if message.ballot != self.mine or not message.accepted or self.promises is None or not self.waiting:
            return
        self.promises[sender] = message.accepted
        if 2 * len(self.promises) > len(ctx.peers) + 1:
            _, value = max(self.promises.values(), key=lambda accepted: accepted[0])
            if value is None:
                value = self.waiting[0].value
            self.promises = None
            self.everybody(Accept(self.mine, value), ctx)

    def on_accept(self, message, sender, ctx):
        if message.ballot >= self.state["promised"]:
            self.keep(ctx, promised=message.ballot, ballot=message.ballot, value=message.value)
            self.everybody(Accepted(message.ballot, message.value), ctx)

    def on_accepted(self, message, sender, ctx):
        voters = self.votes.setdefault(tuple(message.ballot), set())
        voters.add(sender)
        if 2 * len(voters) > len(ctx.peers) + 1:
            self.on_chosen(Chosen(message.value), sender, ctx)

    def on_chosen(self, message, sender, ctx):
        if self.state["chosen"] is None:
            self.keep(ctx, chosen=message.value)
        self.answer(message.value, ctx)
