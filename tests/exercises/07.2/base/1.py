"""The code that several wrong answers to 07.2 share. Each adds its own mistake with `edited_answer`."""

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
        self.kept = ctx.load("kept", {})

    def mine(self, key):
        return self.kept.get(key, [[0], None])

    def on_ask(self, message, sender, ctx):
        number, value = self.mine(message.key)
        ctx.reply(message, Version(message.key, number, value))

    def on_version(self, message, sender, ctx):
        if message.number > self.mine(message.key)[0]:
            self.kept[message.key] = [message.number, message.value]
            ctx.save(kept=self.kept)
        ctx.reply(message, Stored())

    async def newest(self, key, ctx):
        return max(await self.majority(Ask(key), ctx), key=lambda answer: answer.number)

    async def on_write(self, message, sender, ctx):
        newest = await self.newest(message.key, ctx)
        number = [newest.number[0] + 1, ctx.me, ctx.random.random()]
        await self.majority(Version(message.key, number, message.value), ctx)
        ctx.reply(message, WriteOk())

    async def on_read(self, message, sender, ctx):
        newest = await self.newest(message.key, ctx)
        await self.majority(Version(message.key, newest.number, newest.value), ctx)
        ctx.reply(message, ReadOk(newest.value))
