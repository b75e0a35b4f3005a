"""Counter and node name make the number, but nothing tells two writes of the same node apart. Breaks
'linearizable' when one node takes two writes at once, or writes again after a crash in the middle of one."""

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

    def have(self, key):
        return self.values.get(key) or {"number": [0, ""], "value": None}

    def next_number(self, seen, ctx):
        """Higher than all that a majority knows; the name tells two writers apart."""
        return [seen + 1, ctx.me]

    def on_ask(self, message, sender, ctx):
        mine = self.have(message.key)
        ctx.reply(message, Version(message.key, mine["number"], mine["value"]))

    def on_version(self, message, sender, ctx):
        if message.number > self.have(message.key)["number"]:
            self.values[message.key] = {"number": message.number, "value": message.value}
            ctx.save(values=self.values)
        ctx.reply(message, Stored())

    async def on_write(self, message, sender, ctx):
        versions = await self.majority(Ask(message.key), ctx)
        number = self.next_number(max(version.number[0] for version in versions), ctx)
        await self.majority(Version(message.key, number, message.value), ctx)
        ctx.reply(message, WriteOk())

    async def on_read(self, message, sender, ctx):
        best = None
        for version in await self.majority(Ask(message.key), ctx):
            if best is None or version.number > best.number:
                best = version
        if best.number != [0, ""]:
            await self.majority(Version(best.key, best.number, best.value), ctx)
        ctx.reply(message, ReadOk(best.value))
