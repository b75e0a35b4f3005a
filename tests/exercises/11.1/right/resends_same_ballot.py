"""Repeats its question to those who have not answered; takes a new ballot only when refused, after a pause."""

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
        self.question, self.replies = None, {}

    def on_propose(self, message, sender, ctx):
        self.waiting.append(message)
        if self.chosen is not None:
            self.answer(self.chosen, ctx)
        elif len(self.waiting) == 1:
            self.on_timer("begin", ctx)

    def put_question(self, question, ctx):
        self.question, self.replies = question, {}
        self.on_timer("resend", ctx)

    def on_timer(self, name, ctx):
        if name == "begin":
            self.round = max(self.round, self.promised[0]) + 1
            ctx.save(round=self.round)
            self.put_question(Prepare([self.round, ctx.me]), ctx)
        elif self.question is not None:
            for node in (ctx.me, *ctx.peers):
                if node not in self.replies:
                    ctx.send(node, type(self.question)(*self.fields()))
            ctx.set_timer("resend", 0.06)

    def fields(self):
        question = self.question
        return [question.ballot, question.value] if isinstance(question, Accept) else [question.ballot]

    def completes(self, kind, message, sender):
        if isinstance(self.question, kind) and message.ballot == self.question.ballot:
            self.replies[sender] = message
            return len(self.replies) >= self.quorum

    def on_promise(self, message, sender, ctx):
        if self.completes(Prepare, message, sender):
            _, value = max((reply.accepted for reply in self.replies.values()), key=lambda pair: pair[0])
            self.put_question(Accept(message.ballot, self.waiting[0].value if value is None else value), ctx)

    def on_accepted(self, message, sender, ctx):
        if self.completes(Accept, message, sender):
            self.question, self.chosen = None, message.value
            self.answer(self.chosen, ctx)

    def on_nack(self, message, sender, ctx):
        self.round = max(self.round, message.promised[0])
        if self.question is not None and message.promised > self.question.ballot:
            self.question = None
            ctx.set_timer("begin", ctx.random.uniform(0.1, 0.5))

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
