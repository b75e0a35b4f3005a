"""Each node keeps one value, whatever the key."""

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
        self.number = ctx.load("number", [0, "", 0])
        self.value = ctx.load("value", None)
        self.serial = ctx.load("serial", 0)

    def on_ask(self, message, sender, ctx):
        ctx.reply(message, Version(message.key, self.number, self.value))

    def on_version(self, message, sender, ctx):
        if message.number > self.number:
            self.number, self.value = message.number, message.value
            ctx.save(number=self.number, value=self.value)
        ctx.reply(message, Stored())

    async def newest(self, key, ctx):
        versions = await self.majority(Ask(key), ctx)
        return max(versions, key=lambda version: version.number)

    async def on_read(self, message, sender, ctx):
        newest = await self.newest(message.key, ctx)
        await self.majority(newest, ctx)
        ctx.reply(message, ReadOk(newest.value))

    async def on_write(self, message, sender, ctx):
        newest = await self.newest(message.key, ctx)
        self.serial += 1
        ctx.save(serial=self.serial)
        number = [newest.number[0] + 1, ctx.me, self.serial]
        await self.majority(Version(message.key, number, message.value), ctx)
        ctx.reply(message, WriteOk())
