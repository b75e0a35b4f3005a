"""Puts the asker's name into the id, not its own, so that two nodes give one client the same."""

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


class Generator(Node):
    def on_generate(self, message, sender, ctx):
        counts = ctx.load("counts", {})
        counts[sender] = counts.get(sender, 0) + 1
        ctx.save(counts=counts)
        ctx.reply(message, GenerateOk(f"{sender}-{counts[sender]}"))
