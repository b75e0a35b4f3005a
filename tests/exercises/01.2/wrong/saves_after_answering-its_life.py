"""Each life has a number, which is saved a moment after the start."""

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


class Generator(Node):
    def on_start(self, ctx):
        self.life, self.given = ctx.load("lives", 0) + 1, 0
        ctx.set_timer("save", 0.05)

    def on_timer(self, name, ctx):
        ctx.save(lives=self.life)

    def on_generate(self, message, sender, ctx):
        self.given += 1
        ctx.reply(message, GenerateOk([ctx.me, self.life, self.given]))
