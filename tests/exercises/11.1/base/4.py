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
        self.promised = ctx.load("promised", [0, ""])
        self.accepted = ctx.load("accepted", [])  # [ballot, value]
        self.waiting, self.chosen = [], None
        self.ballot, self.promises, self.votes = None, {}, set()

    def on_propose(self, message, sender, ctx):
        self.waiting.append(message)
        if self.chosen is not None:
            self.answer(self.chosen, ctx)
        elif len(self.waiting) == 1:
            self.begin(ctx)

    def begin(self, ctx):
        self.ballot = self.promised = [self.promised[0] + 1, ctx.me]
        ctx.save(promised=self.promised)
        self.promises, self.votes = {}, set()
        self.want = self.waiting[0].value
        self.everybody(Prepare(self.ballot), ctx)
        ctx.set_timer("again", 0.1 + 0.3 * ctx.random.random())

    def on_timer(self, name, ctx):
        if self.waiting:
            self.begin(ctx)

    def on_prepare(self, message, sender, ctx):
        if message.ballot >= self.promised:
            self.promised = message.ballot
            ctx.save(promised=self.promised)
            ctx.send(sender, Promise(message.ballot, self.accepted))
        else:
            ctx.send(sender, Refused(self.promised))

    def on_refused(self, message, sender, ctx):
        if message.ballot > self.promised:
            self.promised = message.ballot
            ctx.save(promised=self.promised)

    def majority(self, nodes, ctx):
        return len(nodes) > (len(ctx.peers) + 1) / 2

    def on_promise(self, message, sender, ctx):
        if message.ballot != self.ballot or self.majority(self.promises, ctx):
            return
        self.promises[sender] = message.accepted
        if self.majority(self.promises, ctx):
            told = [accepted for accepted in self.promises.values() if accepted]
            value = max(told)[1] if told else self.want
            self.everybody(Accept(self.ballot, value), ctx)

    def on_accept(self, message, sender, ctx):
        if message.ballot >= self.promised:
            self.promised, self.accepted = message.ballot, [message.ballot, message.value]
            ctx.save(promised=self.promised, accepted=self.accepted)
            ctx.send(sender, Accepted(message.ballot, message.value))

    def on_accepted(self, message, sender, ctx):
        if message.ballot == self.ballot:
            self.votes.add(sender)
            if self.majority(self.votes, ctx):
                self.chosen = message.value
                self.answer(self.chosen, ctx)
