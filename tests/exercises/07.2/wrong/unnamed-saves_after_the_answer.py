"""Breaks "linearizable, while nodes crash": a copy is acknowledged first and saved afterwards; a crash in between
forgets a value that the writer counts as kept by a majority."""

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
        while len(answers) <= len(ctx.peers) / 2:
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
        self.values = ctx.load("values", {})
        self.life, self.writes = ctx.load("life", 0) + 1, 0
        ctx.save(life=self.life)

    def on_ask(self, message, sender, ctx):
        ctx.reply(message, Version(message.key, *self.values.get(message.key, [[0], None])))

    def on_version(self, message, sender, ctx):
        ctx.reply(message, Stored())
        if message.number > self.values.get(message.key, [[0], None])[0]:
            self.values[message.key] = [message.number, message.value]
            ctx.save(values=self.values)

    async def on_read(self, message, sender, ctx):
        newest = max(await self.majority(Ask(message.key), ctx), key=lambda version: version.number)
        await self.majority(newest, ctx)
        ctx.reply(message, ReadOk(newest.value))

    async def on_write(self, message, sender, ctx):
        self.writes += 1
        mine = [ctx.me, self.life, self.writes]
        newest = max(await self.majority(Ask(message.key), ctx), key=lambda version: version.number)
        await self.majority(Version(message.key, [newest.number[0] + 1, *mine], message.value), ctx)
        ctx.reply(message, WriteOk())
