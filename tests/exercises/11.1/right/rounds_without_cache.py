"""Fixed-length phases that collect mail; it remembers no result, and runs Paxos anew for each late client."""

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
        self.mail = {}

    def on_propose(self, message, sender, ctx):
        self.waiting.append(message)
        if len(self.waiting) == 1:
            ctx.spawn(self.drive(message.value, ctx))

    async def phase(self, kind, make, ballot, ctx):
        box = self.mail[kind, ballot[0]] = {}
        for _ in range(4):
            self.everybody(make(), ctx)
            await ctx.sleep(0.045)
            if len(box) >= self.quorum or self.round > ballot[0]:
                break
        del self.mail[kind, ballot[0]]
        return list(box.values()) if len(box) >= self.quorum else []

    async def drive(self, wish, ctx):
        while True:
            ballot = self.next_ballot(ctx)
            if told := await self.phase("promise", lambda: Prepare(ballot), ballot, ctx):
                old = sorted(pair for pair in told if pair[1] is not None)
                value = old[-1][1] if old else wish
                if await self.phase("accepted", lambda: Accept(ballot, value), ballot, ctx):
                    self.answer(value, ctx)
                    return
            await ctx.sleep(ctx.random.uniform(0.02, 0.4))

    def on_promise(self, message, sender, ctx):
        self.mail.get(("promise", message.ballot[0]), {})[sender] = message.accepted

    def on_accepted(self, message, sender, ctx):
        self.mail.get(("accepted", message.ballot[0]), {})[sender] = message.value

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
