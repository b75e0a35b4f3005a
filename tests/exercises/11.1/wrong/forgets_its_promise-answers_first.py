"""Promises, and saves it afterwards."""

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
        self.number = ctx.load("number", 0)
        self.promised = ctx.load("promised", [0, ""])
        self.accepted = ctx.load("accepted", [[0, ""], None])
        self.chosen = ctx.load("chosen")

    def on_propose(self, message, sender, ctx):
        self.waiting.append(message)
        if self.chosen is not None:
            self.answer(self.chosen, ctx)
        elif len(self.waiting) == 1:
            ctx.spawn(self.agree(message.value, ctx))

    async def agree(self, value, ctx):
        while self.chosen is None:
            self.number = max(self.number, self.promised[0]) + 1
            ctx.save(number=self.number)
            ballot = [self.number, ctx.me]
            promises = await self.majority(Prepare(ballot), ballot, ctx)
            if promises:
                before = max((promise.accepted for promise in promises), key=lambda pair: pair[0])
                proposal = value if before[1] is None else before[1]
                if await self.majority(Accept(ballot, proposal), ballot, ctx):
                    self.learn(proposal, ctx)
                    for peer in ctx.peers:
                        ctx.send(peer, Chosen(proposal))
                    return
            await ctx.sleep(ctx.random.uniform(0.05, 0.4))

    async def majority(self, question, ballot, ctx):
        """The answers of a majority that agrees to this ballot, or None if there is none in time."""
        answers = []
        for node in (ctx.me, *ctx.peers):
            ctx.spawn(self.ask(node, question, ballot, answers, ctx))
        for _ in range(12):
            await ctx.sleep(0.01)
            if len(answers) > (len(ctx.peers) + 1) / 2:
                return list(answers)
        return None

    async def ask(self, node, question, ballot, answers, ctx):
        try:
            answer = await ctx.rpc(node, question, 0.1)
        except TimeoutError:
            return
        if answer.ballot == ballot:
            answers.append(answer)
        else:  # it has promised a higher one
            self.number = max(self.number, answer.ballot[0])

    def on_prepare(self, message, sender, ctx):
        self.promised = max(self.promised, message.ballot)
        ctx.reply(message, Promise(self.promised, self.accepted))
        ctx.save(promised=self.promised)

    def on_accept(self, message, sender, ctx):
        if message.ballot >= self.promised:
            self.promised, self.accepted = message.ballot, [message.ballot, message.value]
            ctx.save(promised=self.promised, accepted=self.accepted)
        ctx.reply(message, Accepted(self.promised, message.value))

    def learn(self, value, ctx):
        self.chosen = value
        ctx.save(chosen=value)
        self.answer(value, ctx)

    def on_chosen(self, message, sender, ctx):
        self.learn(message.value, ctx)
