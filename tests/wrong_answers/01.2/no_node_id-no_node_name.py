"""The id is the saved counter alone, so two nodes give the same. Breaks "no id comes twice"."""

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
        ctx.reply(message, GenerateOk(count))
