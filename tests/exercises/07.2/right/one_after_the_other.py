"""Asks the nodes one after the other, each for a tenth of a second, until a majority has answered."""

import contextlib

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


class Register(Node):
    def on_start(self, ctx):
        self.versions = ctx.load("versions", {})

    async def round(self, question, ctx):
        answers = {}
        while len(answers) <= len(ctx.peers) / 2:
            for node in (ctx.me, *ctx.peers):
                if node not in answers:
                    with contextlib.suppress(TimeoutError):  # lost, dead or cut off: perhaps in the next round
                        answers[node] = await ctx.rpc(node, question, 0.1)
        return list(answers.values())

    def on_ask(self, message, sender, ctx):
        number, value = self.versions.get(message.key, ([0, ""], None))
        ctx.reply(message, Version(message.key, number, value))

    def on_version(self, message, sender, ctx):
        if message.number > self.versions.get(message.key, ([0, ""], None))[0]:
            self.versions[message.key] = [message.number, message.value]
            ctx.save(versions=self.versions)
        ctx.reply(message, Stored())

    async def newest(self, key, ctx):
        return max(await self.round(Ask(key), ctx), key=lambda version: version.number)

    async def on_read(self, message, sender, ctx):
        newest = await self.newest(message.key, ctx)
        await self.round(newest, ctx)
        ctx.reply(message, ReadOk(newest.value))

    async def on_write(self, message, sender, ctx):
        newest = await self.newest(message.key, ctx)
        number = [newest.number[0] + 1, f"{ctx.random.random()}"]
        await self.round(Version(message.key, number, message.value), ctx)
        ctx.reply(message, WriteOk())
