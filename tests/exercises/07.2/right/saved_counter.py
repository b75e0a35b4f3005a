"""Each node saves the highest count that it has given out, and never gives one out twice; each key has its own name
on the disk."""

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
class Ask:
    key: str


@message
class Version:
    key: str
    number: list
    value: object


@message
class Stored:
    pass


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
        pass  # all is on the disk

    def on_ask(self, message, sender, ctx):
        number, value = ctx.load("key_" + message.key, [[0, ""], None])
        ctx.reply(message, Version(message.key, number, value))

    def on_version(self, message, sender, ctx):
        number, _ = ctx.load("key_" + message.key, [[0, ""], None])
        if message.number > number:
            ctx.save(**{"key_" + message.key: [message.number, message.value]})
        ctx.reply(message, Stored())

    async def on_write(self, message, sender, ctx):
        answers = await self.majority(Ask(message.key), ctx)
        count = 1 + max(ctx.load("given", 0), *(answer.number[0] for answer in answers))
        ctx.save(given=count)
        await self.majority(Version(message.key, [count, ctx.me], message.value), ctx)
        ctx.reply(message, WriteOk())

    async def on_read(self, message, sender, ctx):
        answers = await self.majority(Ask(message.key), ctx)
        best = max(answers, key=lambda answer: answer.number)
        await self.majority(Version(best.key, best.number, best.value), ctx)
        ctx.reply(message, ReadOk(best.value))
