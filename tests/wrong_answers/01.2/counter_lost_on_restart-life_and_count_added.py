"""Adds the number of its life to the counter instead of keeping them apart. Breaks "no id comes twice"."""

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


class Generator(Node):
    def on_start(self, ctx):
        self.life = ctx.load("life", 0) + 1
        ctx.save(life=self.life)
        self.count = 0

    def on_generate(self, message, sender, ctx):
        self.count += 1
        ctx.reply(message, GenerateOk([ctx.me, self.life + self.count]))
