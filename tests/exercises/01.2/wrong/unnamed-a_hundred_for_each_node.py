"""Gives each node a hundred numbers and does not stop at the end: n1's 101st id is n2's first."""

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
        ctx.save(count=count)
        node = sorted([ctx.me, *ctx.peers]).index(ctx.me)
        ctx.reply(message, GenerateOk(100 * node + count))
