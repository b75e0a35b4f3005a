"""One write at a time, by a flag: a write that began alone in a partition never ends, and after it the node."""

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


NOTHING = [[0], None]


class Register(Voter):
    def on_start(self, ctx):
        self.life, self.serial = ctx.load("life", 0) + 1, 0
        self.versions = ctx.load("versions", {})
        ctx.save(life=self.life, versions=self.versions)

    def on_ask(self, message, sender, ctx):
        number, value = self.versions.get(message.key, NOTHING)
        ctx.reply(message, Version(message.key, number, value))

    def on_version(self, message, sender, ctx):
        if message.number > self.versions.get(message.key, NOTHING)[0]:
            self.versions[message.key] = [message.number, message.value]
            ctx.save(life=self.life, versions=self.versions)
        ctx.reply(message, Stored())

    async def newest(self, key, ctx):
        return max(await self.majority(Ask(key), ctx), key=lambda version: version.number)

    async def on_read(self, message, sender, ctx):
        found = await self.newest(message.key, ctx)
        await self.majority(Version(message.key, found.number, found.value), ctx)
        ctx.reply(message, ReadOk(found.value))

    async def on_write(self, message, sender, ctx):
        while getattr(self, "busy", False):
            await ctx.sleep(0.01)
        self.busy = True
        found = await self.newest(message.key, ctx)
        self.serial += 1
        number = [found.number[0] + 1, ctx.me, self.life, self.serial]
        await self.majority(Version(message.key, number, message.value), ctx)
        self.busy = False
        ctx.reply(message, WriteOk())
