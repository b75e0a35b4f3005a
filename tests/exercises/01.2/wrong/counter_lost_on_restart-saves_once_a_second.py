"""Saves the counter from a timer, so a crash forgets the latest ids. Breaks "no id comes twice"."""

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


class Generator(Node):
    def on_start(self, ctx):
        self.count = ctx.load("count", 0)
        ctx.set_timer("save", 1.0)

    def on_timer(self, name, ctx):
        ctx.save(count=self.count)
        ctx.set_timer("save", 1.0)

    def on_generate(self, message, sender, ctx):
        self.count += 1
        ctx.reply(message, GenerateOk(f"{ctx.me}-{self.count}"))
