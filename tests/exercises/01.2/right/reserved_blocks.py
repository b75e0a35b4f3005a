"""Reserves ten numbers at a time on the disk and skips the unused ones after a crash; the id is a JSON object."""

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
            ctx.save(limit=self.limit)
        self.next += 1
        ctx.reply(message, GenerateOk({"node": ctx.me, "number": self.next}))
