"""Saves only the number of its life, at the start; the id is a list of name, life and a counter in memory."""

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
        ctx.reply(message, GenerateOk([ctx.me, self.life, self.count]))
