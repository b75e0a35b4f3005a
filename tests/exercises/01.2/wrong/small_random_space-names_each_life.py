"""A number of 48 bits names each life, and its ids are numbered."""

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


class Generator(Node):
    def on_start(self, ctx):
        self.life, self.count = ctx.random.getrandbits(48), 0

    def on_generate(self, message, sender, ctx):
        self.count += 1
        ctx.reply(message, GenerateOk(f"{self.life}-{self.count}"))
