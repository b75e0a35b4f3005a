"""n1 counts for all, and the others ask it by the clients' own message."""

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
        if ctx.me == "n1":
            self.count += 1
            ctx.save(count=self.count)
            ctx.reply(message, GenerateOk(self.count))
        else:
            answer = await ctx.rpc("n1", Generate(), timeout_s=5)
            ctx.reply(message, GenerateOk(answer.id))
