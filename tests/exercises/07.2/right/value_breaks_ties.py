"""One message both tells and asks; of two equal counts the value with the greater JSON text wins."""

import json

from labsupport import Node, message


@message
class Read:
    key: str = ""


@message
class ReadOk:
    value: object


@message
class Write:
    key: str
    value: object


@message
class WriteOk:
    pass


@message
class Offer:
    key: str
    count: int
    text: str


@message
class Held:
    count: int
    text: str


class Voter(Node):
    async def majority(self, question, ctx):
        answers = []
        for node in (ctx.me, *ctx.peers):
            ctx.spawn(self.ask(node, question, answers, ctx))
        while len(answers) <= (1 + len(ctx.peers)) / 2:  # half of all nodes, this one too
            await ctx.sleep(0.005)
        return list(answers)

    async def ask(self, node, question, answers, ctx):
        for _ in range(30):
            try:
                answers.append(await ctx.rpc(node, question, 0.1))
                return
            except TimeoutError:
                pass  # lost on the way, or the node is down: ask again


class Register(Voter):
    def on_start(self, ctx):
        self.kept = ctx.load("kept", {})

    def on_offer(self, message, sender, ctx):
        held = self.kept.get(message.key, [0, "null"])
        if [message.count, message.text] > held:
            held = self.kept[message.key] = [message.count, message.text]
            ctx.save(kept=self.kept)
        ctx.reply(message, Held(*held))

    async def offer(self, key, count, text, ctx):
        answers = await self.majority(Offer(key, count, text), ctx)
        return max((answer.count, answer.text) for answer in answers)

    async def on_write(self, message, sender, ctx):
        count, _ = await self.offer(message.key, 0, "null", ctx)
        await self.offer(message.key, count + 1, json.dumps(message.value, sort_keys=True), ctx)
        ctx.reply(message, WriteOk())

    async def on_read(self, message, sender, ctx):
        count, text = await self.offer(message.key, 0, "null", ctx)
        await self.offer(message.key, count, text, ctx)
        ctx.reply(message, ReadOk(json.loads(text)))
