"""Lets n1 count for all. Breaks "answered within 1 s, in a partition too"."""

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


class Generator(Node):
    async def on_generate(self, message, sender, ctx):
        if ctx.me == "n1":
            count = ctx.load("count", 0) + 1
            ctx.save(count=count)
            ctx.reply(message, GenerateOk(count))
            return
        while True:
            try:
                answer = await ctx.rpc("n1", Generate(), timeout_s=0.3)
            except TimeoutError:
                continue
            ctx.reply(message, GenerateOk(answer.id))
            return

    def on_generate_ok(self, message, sender, ctx):
        pass  # an answer that came too late
