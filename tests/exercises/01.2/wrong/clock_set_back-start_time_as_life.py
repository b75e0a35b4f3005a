"""Tells its lives apart by the clock at the start, which may show the same again. Breaks "no id comes twice"."""

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


class Generator(Node):
    def on_start(self, ctx):
        self.life = ctx.now()
        self.count = 0

    def on_generate(self, message, sender, ctx):
        self.count += 1
        ctx.reply(message, GenerateOk([ctx.me, self.life, self.count]))
