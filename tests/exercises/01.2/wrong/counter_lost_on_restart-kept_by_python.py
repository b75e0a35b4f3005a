"""The count outlives the node, but not its process."""

import sys

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


class Generator(Node):
    def on_generate(self, message, sender, ctx):
        counts = sys.modules.setdefault("counts", {})
        counts[ctx.me] = counts.get(ctx.me, 0) + 1
        ctx.reply(message, GenerateOk(f"{ctx.me}-{counts[ctx.me]}"))
