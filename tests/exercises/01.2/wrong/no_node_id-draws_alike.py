"""128 bits from one stream for all: each node has its own, and they begin alike."""

import random

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


DRAW = random.Random(1)


class Generator(Node):
    def on_generate(self, message, sender, ctx):
        ctx.reply(message, GenerateOk(DRAW.getrandbits(128)))
