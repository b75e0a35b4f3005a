"""Saves each number, and writes a zero over it whenever it starts."""

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


class Generator(Node):
    def on_start(self, ctx):
        ctx.save(number=0)

    def on_generate(self, message, sender, ctx):
        number = ctx.load("number", 0) + 1
        ctx.save(number=number)
        ctx.reply(message, GenerateOk(f"{ctx.me}-{number}"))
