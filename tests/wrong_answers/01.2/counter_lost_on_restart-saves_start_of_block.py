"""Saves the start of a reserved block instead of its end, and so uses the block again after a crash. Breaks "no id
comes twice"."""

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


class Generator(Node):
    def on_start(self, ctx):
        self.next = self.limit = ctx.load("limit", 0)

    def on_generate(self, message, sender, ctx):
        if self.next == self.limit:
            self.limit += 10
            ctx.save(limit=self.next)
        self.next += 1
        ctx.reply(message, GenerateOk({"node": ctx.me, "number": self.next}))
