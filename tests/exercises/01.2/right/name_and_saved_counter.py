"""The id is the name of the node and a counter that is saved before the reply."""

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


class Generator(Node):
    def on_generate(self, message, sender, ctx):
        count = ctx.load("count", 0) + 1
        ctx.save(count=count)
        ctx.reply(message, GenerateOk(f"{ctx.me}-{count}"))
