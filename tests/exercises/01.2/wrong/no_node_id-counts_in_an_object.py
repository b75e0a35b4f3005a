"""An object that counts for all: each node has its own."""

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


class Ids:
    def __init__(self):
        self.last = 0

    def next(self):
        self.last += 1
        return self.last


IDS = Ids()


class Generator(Node):
    def on_generate(self, message, sender, ctx):
        ctx.reply(message, GenerateOk(IDS.next()))
