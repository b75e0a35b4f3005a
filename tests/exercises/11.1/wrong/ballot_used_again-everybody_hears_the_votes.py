"""A node counts its ballots in memory, and begins again after a crash; all nodes hear of each vote."""

from collections import defaultdict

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
    promised: list


class Paxos(Member):
    def on_start(self, ctx):
        self.disk = ctx.load("paxos", {"promised": [0, ""], "accepted": []})
        self.seen = 0
        self.ballot, self.promises = None, {}
        self.votes = defaultdict(set)  # ballot -> who has accepted its value
        self.chosen = None
        self.waiting = []

    def remember(self, ctx, **facts):
        self.disk = {**self.disk, **facts}
        ctx.save(paxos=self.disk)

    # who has a client

    def on_propose(self, message, sender, ctx):
        self.waiting.append(message)
        if self.chosen is not None:
            self.answer(self.chosen, ctx)
        elif len(self.waiting) == 1:
            self.ask(ctx)

    def ask(self, ctx):
        number = self.seen = self.seen + 1
        self.ballot, self.promises = [number, ctx.me], {}
        self.everybody(Prepare(self.ballot), ctx)
        ctx.set_timer("ask again", 0.1 + 0.4 * ctx.random.random())

    def on_timer(self, name, ctx):
        if self.chosen is None:
            self.ask(ctx)

    def on_refused(self, message, sender, ctx):
        self.seen = max(self.seen, message.promised[0])

    def on_promise(self, message, sender, ctx):
        needed = (len(ctx.peers) + 1) // 2 + 1
        if message.ballot != self.ballot or len(self.promises) == needed:
            return  # too late, or one more than needed: the value is settled
        self.promises[sender] = message.accepted
        if len(self.promises) == needed:
            told = [accepted for accepted in self.promises.values() if accepted]
            value = max(told)[1] if told else self.waiting[0].value
            self.everybody(Accept(self.ballot, value), ctx)

    # who votes

    def on_prepare(self, message, sender, ctx):
        if message.ballot < self.disk["promised"]:
            ctx.send(sender, Refused(self.disk["promised"]))
        else:
            self.remember(ctx, promised=message.ballot)
            ctx.send(sender, Promise(message.ballot, self.disk["accepted"]))

    def on_accept(self, message, sender, ctx):
        if message.ballot < self.disk["promised"]:
            ctx.send(sender, Refused(self.disk["promised"]))
        else:
            self.remember(ctx, promised=message.ballot, accepted=[message.ballot, message.value])
            self.everybody(Accepted(message.ballot, message.value), ctx)

    # who counts

    def on_accepted(self, message, sender, ctx):
        voters = self.votes[tuple(message.ballot)]
        voters.add(sender)
        if len(voters) > (len(ctx.peers) + 1) // 2:
            self.chosen, self.ballot = message.value, None
            self.answer(self.chosen, ctx)
