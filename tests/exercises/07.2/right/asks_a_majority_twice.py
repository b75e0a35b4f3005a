"""Read asks a majority, and tells one what it has found; write asks for the newest version first."""

from labsupport import Node, message


@message
class Read:
    key: str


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
class Copy:
    key: str
    version: list
    value: object


@message
class Stored:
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
                pass


class Register(Voter):
    def on_start(self, ctx):
        self.copies = ctx.load("copies", {})

    def on_ask(self, message, sender, ctx):
        version, value = self.copies.get(message.key, ([0, 0], None))
        ctx.reply(message, Copy(message.key, version, value))

    def on_copy(self, message, sender, ctx):
        if message.version > self.copies.get(message.key, ([0, 0], None))[0]:
            self.copies[message.key] = [message.version, message.value]
            ctx.save(copies=self.copies)
        ctx.reply(message, Stored())

    async def newest(self, key, ctx):
        return max(await self.majority(Ask(key), ctx), key=lambda copy: copy.version)

    async def on_read(self, message, sender, ctx):
        copy = await self.newest(message.key, ctx)
        await self.majority(copy, ctx)
        ctx.reply(message, ReadOk(copy.value))

    async def on_write(self, message, sender, ctx):
        copy = await self.newest(message.key, ctx)
        version = [copy.version[0] + 1, ctx.random.random()]
        await self.majority(Copy(message.key, version, message.value), ctx)
        ctx.reply(message, WriteOk())
