"""A count in a module of Python's, which is another one in each process."""

import string

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


class Generator(Node):
    def on_generate(self, message, sender, ctx):
        string.ids = getattr(string, "ids", 0) + 1
        ctx.reply(message, GenerateOk(string.ids))
