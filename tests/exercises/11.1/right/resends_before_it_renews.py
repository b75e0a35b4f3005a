"""Repeats its last question every 50 ms to those that have not answered, and takes a new ballot only when it was
refused or nothing has come for long; repeated questions do no harm to an acceptor."""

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


@message
class Refused:
    ballot: list


class Member(Node):
    def everybody(self, message, ctx):
        for node in (ctx.me, *ctx.peers):
            ctx.send(node, message)

    def answer(self, value, ctx):
        while self.waiting:
            ctx.reply(self.waiting.pop(), Chosen(value))


class Paxos(Member):
    def on_start(self, ctx):
        self.waiting, self.chosen, self.question = [], None, None
        self.promised = ctx.load("promised", [0, ""])
        self.accepted = ctx.load("accepted", [])

    def on_propose(self, message, sender, ctx):
        self.waiting.append(message)
        if self.chosen is not None:
            self.answer(self.chosen, ctx)
        elif self.question is None:
            self.start(ctx)

    def start(self, ctx):
        self.promised = [self.promised[0] + 1, ctx.me]
        ctx.save(promised=self.promised)
        self.ask(Prepare(self.promised), ctx)

    def ask(self, question, ctx):
        self.question, self.answers, self.repeats = question, {}, 0
        self.everybody(question, ctx)
        ctx.set_timer("repeat", 0.05)

    def on_timer(self, name, ctx):
        if self.question is None:
            return
        self.repeats += 1
        if name == "renew" or self.repeats > 6:
            self.start(ctx)
            return
        for node in (ctx.me, *ctx.peers):
            if node not in self.answers:
                ctx.send(node, self.question)
        ctx.set_timer("repeat", 0.05)

    def enough(self, sender, answer, ctx):
        """Whether this answer makes a majority."""
        before = len(self.answers)
        self.answers[sender] = answer
        half = (len(ctx.peers) + 1) // 2
        return before == half and len(self.answers) > half

    def on_prepare(self, message, sender, ctx):
        if message.ballot < self.promised:
            return ctx.send(sender, Refused(self.promised))
        if message.ballot > self.promised:
            self.promised = message.ballot
            ctx.save(promised=self.promised)
        ctx.send(sender, Promise(message.ballot, self.accepted))

    def on_promise(self, message, sender, ctx):
        asked = isinstance(self.question, Prepare) and message.ballot == self.question.ballot
        if asked and self.enough(sender, message.accepted, ctx):
            value = self.waiting[0].value
            newest = max(self.answers.values())  # [] is smaller than all others
            self.ask(Accept(message.ballot, newest[1] if newest else value), ctx)

    def on_accept(self, message, sender, ctx):
        if message.ballot < self.promised:
            return ctx.send(sender, Refused(self.promised))
        self.promised, self.accepted = message.ballot, [message.ballot, message.value]
        ctx.save(promised=self.promised, accepted=self.accepted)
        ctx.send(sender, Accepted(message.ballot, message.value))

    def on_accepted(self, message, sender, ctx):
        asked = isinstance(self.question, Accept) and message.ballot == self.question.ballot
        if asked and self.enough(sender, True, ctx):
            self.question, self.chosen = None, message.value
            self.answer(message.value, ctx)

    def on_refused(self, message, sender, ctx):
        if message.ballot > self.promised:
            self.promised = message.ballot
            ctx.save(promised=self.promised)
        if self.question is not None and message.ballot > self.question.ballot:
            ctx.cancel_timer("repeat")
            ctx.set_timer("renew", 0.02 + 0.2 * ctx.random.random())
