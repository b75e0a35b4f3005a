"""Counts in memory, and replies so slowly that a client with a short timeout never sees an ID."""

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


class Generator(Node):
    def on_start(self, ctx):
        self.count = 0

    async def on_generate(self, message, sender, ctx):
        self.count += 1
        number = self.count
        await ctx.sleep(0.06)
        ctx.reply(message, GenerateOk(f"{ctx.me}-{number}"))
