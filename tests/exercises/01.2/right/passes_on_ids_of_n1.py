"""An id of n1 while that one can be reached, else one of its own; no client gets an id twice."""

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


class Generator(Node):
    async def on_generate(self, message, sender, ctx):
        if ctx.me != "n1":
            try:
                answer = await ctx.rpc("n1", Generate(), timeout_s=0.2)
                ctx.reply(message, GenerateOk(answer.id))
                return
            except TimeoutError:
                pass
        number = ctx.load("number", 0) + 1
        ctx.save(number=number)
        ctx.reply(message, GenerateOk(f"{ctx.me}-{number}"))
