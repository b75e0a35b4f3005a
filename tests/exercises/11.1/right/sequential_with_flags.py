"""Calls one acceptor after another, and responses have an ok flag. In rare runs, its proposers duel for 5 s."""

from labsupport import message
from labsupport.lessons.l11_paxos_zab.nodes import Member


@message
class Prepare:
    ballot: list


@message
class Promise:
    ballot: list
    accepted: list
    ok: bool
    highest: int


@message
class Accept:
    ballot: list
    value: str


@message
class Accepted:
    ballot: list
    value: str
    ok: bool
    highest: int


class Paxos(Member):
    def on_start(self, ctx):
        self.waiting, self.top = [], 0
        self.promised, self.accepted = ctx.load("acceptor", [[0, ""], []])

    async def ask(self, request, ctx):
        agreed = []
        for node in [ctx.me, *ctx.peers]:
            try:
                response = await ctx.rpc(node, request, timeout_s=0.1)
            except TimeoutError:
                continue
            if not response.ok:
                self.top = max(self.top, response.highest)
                return None
            agreed.append(response)
            if 2 * len(agreed) > len(ctx.peers) + 1:
                return agreed
        return None

    async def on_propose(self, message, sender, ctx):
        self.waiting.append(message)
        if len(self.waiting) > 1:
            return
        while True:
            ballot = [max(self.top, self.promised[0], ctx.load("round", 0)) + 1, ctx.me]
            ctx.save(round=ballot[0])
            promises = await self.ask(Prepare(ballot), ctx)
            if promises:
                best = max(p.accepted for p in promises)
                value = best[1] if best else message.value
                if await self.ask(Accept(ballot, value), ctx):
                    return self.reply_to_clients(value, ctx)
            await ctx.sleep(ctx.random.uniform(0.05, 0.6))

    def on_prepare(self, message, sender, ctx):
        self.promised = max(self.promised, message.ballot)
        ctx.save(acceptor=[self.promised, self.accepted])
        ctx.reply(message, Promise(message.ballot, self.accepted, self.promised == message.ballot, self.promised[0]))

    def on_accept(self, message, sender, ctx):
        if message.ballot < self.promised:
            return ctx.reply(message, Accepted(message.ballot, message.value, False, self.promised[0]))
        self.promised, self.accepted = message.ballot, [message.ballot, message.value]
        ctx.save(acceptor=[self.promised, self.accepted])
        ctx.reply(message, Accepted(message.ballot, message.value, True, self.promised[0]))
