"""Replies before it saves, and may crash in between. Breaks "no id comes twice"."""

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


class Generator(Node):
    def on_generate(self, message, sender, ctx):
        count = ctx.load("count", 0) + 1
        ctx.reply(message, GenerateOk(f"{ctx.me}-{count}"))
        ctx.save(count=count)
