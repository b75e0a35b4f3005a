"""Version numbers are texts, and "10/n1" is less than "9/n1"."""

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
    number: str
    value: object


@message
class Stored:
    pass


class Register(Voter):
    def on_start(self, ctx):
        self.versions = ctx.load("versions", {})
        self.last = ctx.load("last", 0)

    def on_ask(self, message, sender, ctx):
        number, value = self.versions.get(message.key, ["0/", None])
        ctx.reply(message, Version(message.key, number, value))

    def on_version(self, message, sender, ctx):
        number, _ = self.versions.get(message.key, ["0/", None])
        if message.number > number:
            self.versions[message.key] = [message.number, message.value]
            ctx.save(versions=self.versions)
        ctx.reply(message, Stored())

    async def newest(self, key, ctx):
        return max(await self.majority(Ask(key), ctx), key=lambda version: version.number)

    async def on_read(self, message, sender, ctx):
        newest = await self.newest(message.key, ctx)
        await self.majority(Version(message.key, newest.number, newest.value), ctx)
        ctx.reply(message, ReadOk(newest.value))

    async def on_write(self, message, sender, ctx):
        newest = await self.newest(message.key, ctx)
        self.last = max(self.last, int(newest.number.split("/")[0])) + 1
        ctx.save(last=self.last)
        await self.majority(Version(message.key, f"{self.last}/{ctx.me}", message.value), ctx)
        ctx.reply(message, WriteOk())
