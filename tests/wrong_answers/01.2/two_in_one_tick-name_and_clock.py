"""The id is the name and the clock, which may stand still or go back. Breaks "no id comes twice"."""

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


class Generator(Node):
    def on_generate(self, message, sender, ctx):
        ctx.reply(message, GenerateOk(f"{ctx.me}-{ctx.now()}"))
