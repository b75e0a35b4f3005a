"""The second of its start names each life, and two may begin in the same one."""

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


class Generator(Node):
    def on_start(self, ctx):
        self.began = int(ctx.now())
        self.count = 0

    def on_generate(self, message, sender, ctx):
        self.count += 1
        ctx.reply(message, GenerateOk(f"{ctx.me}-{self.began}-{self.count}"))
