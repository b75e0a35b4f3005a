"""The code that several wrong answers to 11.1 share. Each adds its own mistake with `edited_answer`."""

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
class Learn:
    value: str


class Paxos(Member):
    def on_start(self, ctx):
        self.promised = ctx.load("promised", [0, ""])
        self.accepted = ctx.load("accepted", [[0, ""], None])
        self.chosen = ctx.load("chosen", None)
        self.waiting = []
        self.ballot = None  # of the attempt that is under way

    def on_propose(self, message, sender, ctx):
        self.waiting.append(message)
        if self.chosen is not None:
            self.answer(self.chosen, ctx)
        elif self.ballot is None:
            self.attempt(ctx)

    def attempt(self, ctx):
        self.ballot = self.promised = [self.promised[0] + 1, ctx.me]
        ctx.save(promised=self.promised)
        self.promises, self.votes, self.value = {}, set(), None
        self.everybody(Prepare(self.ballot), ctx)
        ctx.set_timer("again", ctx.random.uniform(0.09, 0.35))

    def on_timer(self, name, ctx):
        if self.chosen is None:
            self.attempt(ctx)

    def is_majority(self, nodes, ctx):
        return len(nodes) > (len(ctx.peers) + 1) / 2

    def on_prepare(self, message, sender, ctx):
        if message.ballot >= self.promised:
            self.promised = message.ballot
            ctx.save(promised=self.promised)
            ctx.send(sender, Promise(message.ballot, self.accepted))

    def on_promise(self, message, sender, ctx):
        if message.ballot != self.ballot or self.value is not None:
            return
        self.promises[sender] = message.accepted
        if self.is_majority(self.promises, ctx):
            _, value = max(self.promises.values(), key=lambda accepted: accepted[0])
            self.value = self.waiting[0].value if value is None else value
            self.everybody(Accept(self.ballot, self.value), ctx)

    def on_accept(self, message, sender, ctx):
        if message.ballot >= self.promised:
            self.promised = message.ballot
            self.accepted = [message.ballot, message.value]
            ctx.save(promised=self.promised, accepted=self.accepted)
            ctx.send(sender, Accepted(message.ballot, message.value))

    def on_accepted(self, message, sender, ctx):
        if message.ballot == self.ballot:
            self.votes.add(sender)
            if self.is_majority(self.votes, ctx):
                self.everybody(Learn(message.value), ctx)
                self.learn(message.value, ctx)

    def on_learn(self, message, sender, ctx):
        self.learn(message.value, ctx)

    def learn(self, value, ctx):
        self.chosen, self.ballot = value, None
        ctx.save(chosen=value)
        ctx.cancel_timer("again")
        self.answer(value, ctx)
