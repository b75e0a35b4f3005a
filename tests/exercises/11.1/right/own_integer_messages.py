"""Integer ballots and two messages of its own: an acceptor answers with its whole state. Results are spread."""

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
class Claim:
    number: int
    value: object


@message
class Standing:
    promised: int
    voted: int
    value: object


@message
class Decided:
    value: str


class Paxos(Member):
    def on_start(self, ctx):
        self.disk = ctx.load("acceptor", [0, 0, None])  # promised, voted, value
        self.highest = max(ctx.load("used", 0), self.disk[0])
        self.names = sorted([ctx.me, *ctx.peers])
        self.waiting, self.decided = [], None
        self.number, self.offer, self.states = None, None, {}

    def on_propose(self, message, sender, ctx):
        self.waiting.append(message)
        if self.decided is not None:
            self.answer(self.decided, ctx)
        elif len(self.waiting) == 1:
            self.on_timer("again", ctx)

    def on_timer(self, name, ctx):
        if self.waiting:
            size = len(self.names)
            self.number = self.highest = (self.highest // size + 1) * size + self.names.index(ctx.me)
            ctx.save(used=self.number)
            self.offer, self.states = None, {}
            self.everybody(Claim(self.number, None), ctx)
            ctx.set_timer("again", ctx.random.uniform(0.09, 0.25))

    def on_claim(self, message, sender, ctx):
        if self.decided is not None:
            ctx.send(sender, Decided(self.decided))
            return
        self.highest = max(self.highest, message.number)
        if message.number >= self.disk[0]:
            vote = self.disk[1:] if message.value is None else [message.number, message.value]
            self.disk = [message.number, *vote]
            ctx.save(acceptor=self.disk)
        ctx.send(sender, Standing(*self.disk))

    def on_standing(self, message, sender, ctx):
        self.highest = max(self.highest, message.promised)
        if message.promised != self.number or not self.waiting:
            return
        if self.offer is None or message.voted == self.number:
            self.states[sender] = message
        if 2 * len(self.states) > len(self.names):
            if self.offer is None:
                best = max(self.states.values(), key=lambda state: state.voted)
                self.offer, self.states = best.value if best.voted else self.waiting[0].value, {}
                self.everybody(Claim(self.number, self.offer), ctx)
            else:
                self.decided = self.offer
                self.answer(self.decided, ctx)
                self.everybody(Decided(self.decided), ctx)

    def on_decided(self, message, sender, ctx):
        self.decided = message.value
        self.answer(self.decided, ctx)
