"""A single coroutine per node proposes as long as somebody waits, and asks by rpc; an answer with a higher
ballot than the question's is a refusal."""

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


class Paxos(Member):
    def on_start(self, ctx):
        self.waiting = []
        self.proposing = False
        self.round = ctx.load("round", 0)
        self.promised = ctx.load("promised", [0, ""])
        self.accepted = ctx.load("accepted", [[0, ""], ""])

    def on_propose(self, message, sender, ctx):
        self.waiting.append(message)
        if not self.proposing:
            self.proposing = True
            ctx.spawn(self.propose(ctx))

    async def propose(self, ctx):
        while self.waiting:
            value = await self.attempt(self.waiting[0].value, ctx)
            if value is not None:
                self.answer(value, ctx)
            else:
                await ctx.sleep(ctx.random.uniform(0.01, 0.2))
        self.proposing = False

    async def attempt(self, value, ctx):
        self.round = max(self.round, self.promised[0]) + 1
        ctx.save(round=self.round)
        ballot = [self.round, ctx.me]
        promises = await self.ask(Prepare(ballot), ctx)
        if promises is None:
            return None
        newest = max(promise.accepted for promise in promises)
        if newest[0][0]:
            value = newest[1]
        return value if await self.ask(Accept(ballot, value), ctx) else None

    async def ask(self, question, ctx):
        """The answers of a majority that agrees, or None."""
        answers = []
        for node in (ctx.me, *ctx.peers):
            ctx.spawn(self.ask_one(node, question, answers, ctx))
        for _ in range(50):
            await ctx.sleep(0.004)
            agreed = [answer for answer in answers if answer.ballot == question.ballot]
            if len(agreed) > (len(ctx.peers) + 1) / 2:
                return agreed
        return None

    async def ask_one(self, node, question, answers, ctx):
        try:
            answer = await ctx.rpc(node, question, timeout_s=0.2)
        except TimeoutError:
            return
        self.round = max(self.round, answer.ballot[0])
        answers.append(answer)

    def on_prepare(self, message, sender, ctx):
        if message.ballot > self.promised:
            self.promised = message.ballot
            ctx.save(promised=self.promised)
        ctx.reply(message, Promise(self.promised, self.accepted))

    def on_accept(self, message, sender, ctx):
        if message.ballot >= self.promised:
            self.promised = message.ballot
            self.accepted = [message.ballot, message.value]
            ctx.save(promised=self.promised, accepted=self.accepted)
        ctx.reply(message, Accepted(self.promised, message.value))
