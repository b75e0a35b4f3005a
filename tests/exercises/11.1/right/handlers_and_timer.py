"""Plain handlers; a random timer starts a higher ballot, and a Nack says how high it has to be."""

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
        self.ballot, self.promises, self.votes = None, {}, set()

    def on_propose(self, message, sender, ctx):
        self.waiting.append(message)
        if self.chosen is not None:
            self.answer(self.chosen, ctx)
        elif len(self.waiting) == 1:
            self.wish = message.value
            self.on_timer("retry", ctx)

    def on_timer(self, name, ctx):
        if self.chosen is None:
            self.ballot, self.promises, self.votes = self.next_ballot(ctx), {}, set()
            self.everybody(Prepare(self.ballot), ctx)
            ctx.set_timer("retry", ctx.random.uniform(0.09, 0.25))

    def on_promise(self, message, sender, ctx):
        if message.ballot == self.ballot and sender not in self.promises:
            self.promises[sender] = message.accepted
            if len(self.promises) == self.quorum:
                _, value = max(self.promises.values(), key=lambda accepted: accepted[0])
                self.everybody(Accept(self.ballot, self.wish if value is None else value), ctx)

    def on_accepted(self, message, sender, ctx):
        if message.ballot == self.ballot:
            self.votes.add(sender)
            if len(self.votes) >= self.quorum:
                self.chosen = message.value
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
            ctx.reply(message, Accepted(message.ballot, message.value))
        else:
            ctx.reply(message, Nack(self.promised))
