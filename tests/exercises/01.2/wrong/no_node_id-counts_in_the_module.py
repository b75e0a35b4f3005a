"""A count in the module: each node has its own."""

import itertools

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


COUNT = itertools.count(1)


class Generator(Node):
    def on_generate(self, message, sender, ctx):
        ctx.reply(message, GenerateOk(next(COUNT)))
