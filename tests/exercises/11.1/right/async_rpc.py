"""One coroutine asks all acceptors side by side by rpc, with a few repeats, and backs off at random."""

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

    async def on_propose(self, message, sender, ctx):
        self.waiting.append(message)
        if len(self.waiting) > 1:
            return
        while self.chosen is None:
            ballot = self.next_ballot(ctx)
            if promises := await self.poll(Prepare(ballot), ctx):
                _, value = max((promise.accepted for promise in promises), key=lambda pair: pair[0])
                value = message.value if value is None else value
                if await self.poll(Accept(ballot, value), ctx):
                    self.chosen = value
                    break
            await ctx.sleep(ctx.random.uniform(0, 0.3))
        self.answer(self.chosen, ctx)

    async def poll(self, question, ctx):
        yes = []
        for node in (ctx.me, *ctx.peers):
            ctx.spawn(self.ask_one(node, question, yes, ctx))
        for _ in range(22):
            await ctx.sleep(0.01)
            if len(yes) >= self.quorum:
                return list(yes)

    async def ask_one(self, node, question, yes, ctx):
        for _ in range(4):
            try:
                reply = await ctx.rpc(node, question, 0.05)
            except TimeoutError:
                continue
            if isinstance(reply, Nack):
                self.on_nack(reply, node, ctx)
            else:
                yes.append(reply)
            return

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
