"""A node has one version number for all keys: a late write of one is taken for an old one of another."""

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


class Register(Voter):
    def on_start(self, ctx):
        self.number = ctx.load("number", [0, ""])
        self.values = ctx.load("values", {})

    def keep(self, key, number, value, ctx):
        if number > self.number:
            self.number = number
            self.values[key] = value
            ctx.save(number=self.number, values=self.values)

    def on_ask(self, message, sender, ctx):
        ctx.reply(message, Version(message.key, self.number, self.values.get(message.key)))

    def on_version(self, message, sender, ctx):
        self.keep(message.key, message.number, message.value, ctx)
        ctx.reply(message, Stored())

    async def on_read(self, message, sender, ctx):
        answers = await self.majority(Ask(message.key), ctx)
        newest = max(answers, key=lambda answer: answer.number)
        await self.majority(Version(message.key, newest.number, newest.value), ctx)
        ctx.reply(message, ReadOk(newest.value))

    async def on_write(self, message, sender, ctx):
        answers = await self.majority(Ask(message.key), ctx)
        count = max([answer.number[0] for answer in answers] + [self.number[0]]) + 1
        self.keep(message.key, [count, ctx.me], message.value, ctx)
        await self.majority(Version(message.key, [count, ctx.me], message.value), ctx)
        ctx.reply(message, WriteOk())
