"""Ids that are plain numbers: each node takes every n-th, from its own place among the sorted names."""

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


class Generator(Node):
    def on_start(self, ctx):
        everybody = sorted({ctx.me, *ctx.peers})
        self.step = len(everybody)
        self.place = everybody.index(ctx.me)
        self.count = ctx.load("count", 0)

    def on_generate(self, message, sender, ctx):
        mine = self.count * self.step + self.place
        self.count += 1
        ctx.save(count=self.count)
        ctx.reply(message, GenerateOk(mine))
