"""An iterator of the class: each node has its own."""

import itertools

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


class Generator(Node):
    numbers = itertools.count(1)

    def on_generate(self, message, sender, ctx):
        ctx.reply(message, GenerateOk(next(self.numbers)))
