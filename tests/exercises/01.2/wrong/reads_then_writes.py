"""The count is read, and written back after a wait in which others read it, too."""

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


class Generator(Node):
    def on_start(self, ctx):
        self.count = ctx.load("count", 0)

    async def on_generate(self, message, sender, ctx):
        count = self.count + 1
        await ctx.sleep(0.001)
        self.count = count
        ctx.save(count=count)
        ctx.reply(message, GenerateOk(f"{ctx.me}-{count}"))
