"""One coroutine per node asks by ctx.rpc, all nodes at once, and tries again after a random pause.
Nothing is remembered of what was chosen: each new client costs a new ballot."""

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
        self.promised = ctx.load("promised", [0, ""])
        self.accepted = ctx.load("accepted", [[0, ""], ""])
        self.round = ctx.load("round", 0)
        self.waiting = []

    async def on_propose(self, message, sender, ctx):
        self.waiting.append(message)
        if len(self.waiting) == 1:  # else another call of this handler is at it, and answers all
            self.answer(await self.agree(message.value, ctx), ctx)

    async def agree(self, wish, ctx):
        while True:
            self.round = max(self.round, self.promised[0]) + 1
            ctx.save(round=self.round)
            ballot = [self.round, ctx.me]
            promises = await self.ask_all(Prepare(ballot), ctx)
            if promises:
                last, value = max(promise.accepted for promise in promises)
                if last[0] == 0:
                    value = wish
                if await self.ask_all(Accept(ballot, value), ctx):
                    return value
            await ctx.sleep(ctx.random.uniform(0.02, 0.25))

    async def ask_all(self, question, ctx):
        """What those say who agree, as soon as they are a majority; nothing if they are none."""
        answers = []
        for node in (ctx.me, *ctx.peers):
            ctx.spawn(self.ask(node, question, answers, ctx))
        for _ in range(20):
            await ctx.sleep(0.005)
            agreed = [answer for answer in answers if answer.ballot == question.ballot]
            if len(agreed) > len(ctx.peers) / 2:
                return agreed
            if len(answers) > len(ctx.peers):
                break  # all have answered, and too many refuse
        return []

    async def ask(self, node, question, answers, ctx):
        for _ in range(2):  # a message may be lost
            try:
                answer = await ctx.rpc(node, question, 0.05)
            except TimeoutError:
                continue
            self.round = max(self.round, answer.ballot[0])
            answers.append(answer)
            return

    # Whoever refuses answers with the higher ballot that it has promised.

    def on_prepare(self, message, sender, ctx):
        if message.ballot > self.promised:
            self.promised = message.ballot
            ctx.save(promised=self.promised)
        ctx.reply(message, Promise(self.promised, self.accepted))

    def on_accept(self, message, sender, ctx):
        if message.ballot >= self.promised:
            self.promised, self.accepted = message.ballot, [message.ballot, message.value]
            ctx.save(promised=self.promised, accepted=self.accepted)
        ctx.reply(message, Accepted(self.promised, message.value))
