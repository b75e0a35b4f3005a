"""A count in the class of a message, which is another one in each process."""

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


class Generator(Node):
    def on_generate(self, message, sender, ctx):
        GenerateOk.count = getattr(GenerateOk, "count", 0) + 1
        ctx.reply(message, GenerateOk(GenerateOk.count))
