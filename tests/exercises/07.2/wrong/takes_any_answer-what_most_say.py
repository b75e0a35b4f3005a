"""A read takes the version that most answers name, not the newest."""

from collections import Counter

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
        self.copies = ctx.load("copies", {})
        self.serial = ctx.load("serial", 0)

    def on_ask(self, message, sender, ctx):
        number, value = self.copies.get(message.key, [[0, "", 0], None])
        ctx.reply(message, Version(message.key, number, value))

    def on_version(self, message, sender, ctx):
        if message.number > self.copies.get(message.key, [[0, "", 0], None])[0]:
            self.copies[message.key] = [message.number, message.value]
            ctx.save(copies=self.copies)
        ctx.reply(message, Stored())

    async def on_read(self, message, sender, ctx):
        versions = await self.majority(Ask(message.key), ctx)
        votes = Counter(tuple(version.number) for version in versions)
        winner = list(votes.most_common(1)[0][0])
        chosen = next(version for version in versions if list(version.number) == winner)
        await self.majority(chosen, ctx)
        ctx.reply(message, ReadOk(chosen.value))

    async def on_write(self, message, sender, ctx):
        versions = await self.majority(Ask(message.key), ctx)
        self.serial += 1
        ctx.save(serial=self.serial)
        number = [max(version.number[0] for version in versions) + 1, ctx.me, self.serial]
        await self.majority(Version(message.key, number, message.value), ctx)
        ctx.reply(message, WriteOk())
