"""Compares with the ballot that it has accepted last, not with the one that it has promised."""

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
class Refused:
    ballot: list


class Paxos(Member):
    def on_start(self, ctx):
        self.waiting = []
        self.number = ctx.load("number", 0)  # of my last ballot
        self.promised = ctx.load("promised", [0, ""])
        self.accepted = ctx.load("accepted", [[0, ""], None])
        self.chosen = ctx.load("chosen")
        self.ballot = None
        self.promises, self.votes = {}, set()
        self.asking = False  # for promises

    def on_propose(self, message, sender, ctx):
        self.waiting.append(message)
        if self.chosen is not None:
            self.answer(self.chosen, ctx)
        elif len(self.waiting) == 1:
            self.value = message.value
            self.prepare(ctx)

    def prepare(self, ctx):
        self.number = max(self.number, self.promised[0]) + 1
        ctx.save(number=self.number)
        self.ballot = [self.number, ctx.me]
        self.promises, self.votes = {}, set()
        self.asking = True
        self.everybody(Prepare(self.ballot), ctx)
        ctx.set_timer("again", ctx.random.uniform(0.1, 0.5))

    def on_timer(self, name, ctx):
        if self.chosen is None:
            self.prepare(ctx)

    def on_prepare(self, message, sender, ctx):
        if message.ballot > self.promised:
            self.promised = message.ballot
            ctx.save(promised=self.promised)
            ctx.send(sender, Promise(message.ballot, self.accepted))
        else:
            ctx.send(sender, Refused(self.promised))

    def on_promise(self, message, sender, ctx):
        if self.asking and message.ballot == self.ballot:
            self.promises[sender] = message.accepted
            if len(self.promises) > (len(ctx.peers) + 1) / 2:
                self.asking = False
                _, value = max(self.promises.values(), key=lambda accepted: accepted[0])
                if value is None:
                    value = self.value
                self.everybody(Accept(self.ballot, value), ctx)

    def on_accept(self, message, sender, ctx):
        if message.ballot >= self.accepted[0]:
            self.promised = max(self.promised, message.ballot)
            self.accepted = [message.ballot, message.value]
            ctx.save(promised=self.promised, accepted=self.accepted)
            ctx.send(sender, Accepted(message.ballot, message.value))
        else:
            ctx.send(sender, Refused(self.promised))

    def on_accepted(self, message, sender, ctx):
        if message.ballot == self.ballot:
            self.votes.add(sender)
            if len(self.votes) > (len(ctx.peers) + 1) / 2 and self.chosen is None:
                self.everybody(Chosen(message.value), ctx)

    def on_refused(self, message, sender, ctx):
        self.number = max(self.number, message.ballot[0])

    def on_chosen(self, message, sender, ctx):
        if self.chosen is None:
            self.chosen = message.value
            ctx.save(chosen=self.chosen)
        self.answer(self.chosen, ctx)
