"""Saves the number that it hands out, and starts with that very number after a crash. Breaks "no id comes
twice"."""

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


class Generator(Node):
    def on_start(self, ctx):
        self.next = ctx.load("next", 0)

    def on_generate(self, message, sender, ctx):
        ctx.save(next=self.next)
        ctx.reply(message, GenerateOk(f"{ctx.me}-{self.next}"))
        self.next += 1
