"""Of n nodes, each hands out every n-th integer, from a saved counter and its place among the sorted names."""

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


class Generator(Node):
    def on_generate(self, message, sender, ctx):
        names = sorted([ctx.me, *ctx.peers])
        count = ctx.load("count", 0) + 1
        ctx.save(count=count)
        ctx.reply(message, GenerateOk(count * len(names) + names.index(ctx.me)))
