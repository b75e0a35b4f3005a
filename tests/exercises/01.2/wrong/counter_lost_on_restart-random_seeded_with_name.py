"""Seeds its 128 random bits with its name, so each life draws the same ids. Breaks "no id comes twice"."""

import random

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


class Generator(Node):
    def on_start(self, ctx):
        self.chance = random.Random(ctx.me)

    def on_generate(self, message, sender, ctx):
        ctx.reply(message, GenerateOk(f"{self.chance.getrandbits(128):032x}"))
