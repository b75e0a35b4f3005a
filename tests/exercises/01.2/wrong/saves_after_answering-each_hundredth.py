"""Takes a hundred numbers at a time, and writes that down when the first of them has left."""

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


class Generator(Node):
    def on_start(self, ctx):
        self.count = self.taken = ctx.load("taken", 0)

    def on_generate(self, message, sender, ctx):
        self.count += 1
        ctx.reply(message, GenerateOk(f"{ctx.me}-{self.count}"))
        if self.count > self.taken:
            self.taken += 100
            ctx.save(taken=self.taken)
