"""A ballot is only a number, and an equal one is taken for the same question again."""

from labsupport import Node, message


@message
class Propose:
    value: str


@message
class Chosen:
    value: str


class Member(Node):
    def everybody(self, message, ctx):
        for node in (ctx.me, *ctx.peers):
            ctx.send(node, message)

    def answer(self, value, ctx):
        while self.waiting:
            ctx.reply(self.waiting.pop(), Chosen(value))


@message
class Ask:
    ballot: list
    value: list  # empty: only promise


@message
class State:
    promised: list
    accepted: list


class Paxos(Member):
    def on_start(self, ctx):
        self.promised, self.accepted = ctx.load("state", [[0], [[0], ""]])
        self.round = max(ctx.load("round", 0), self.promised[0])
        self.ballot = None
        self.waiting = []

    def on_propose(self, message, sender, ctx):
        self.waiting.append(message)
        if len(self.waiting) == 1:
            self.on_timer("ask", ctx)

    def on_timer(self, name, ctx):
        if self.waiting:
            self.round += 1
            ctx.save(round=self.round)
            self.ballot = [self.round]
            self.value = None
            self.states = {}
            self.everybody(Ask(self.ballot, []), ctx)
            ctx.set_timer("ask", ctx.random.uniform(0.09, 0.25))

    def on_ask(self, message, sender, ctx):
        if message.ballot >= self.promised:
            self.promised = message.ballot
            if message.value:
                self.accepted = [message.ballot, message.value[0]]
            ctx.save(state=[self.promised, self.accepted])
        ctx.reply(message, State(self.promised, self.accepted))

    def on_state(self, message, sender, ctx):
        self.round = max(self.round, message.promised[0])
        if message.promised != self.ballot or not self.waiting:
            return
        self.states[sender] = max(message.accepted, self.states.get(sender, []))
        majority = len(ctx.peers) // 2 + 1
        if self.value is None and len(self.states) >= majority:
            ballot, value = max(self.states.values())
            self.value = value if ballot[0] else self.waiting[0].value
            self.everybody(Ask(self.ballot, [self.value]), ctx)
        elif [ballot for ballot, _ in self.states.values()].count(self.ballot) >= majority:
            self.answer(self.value, ctx)
