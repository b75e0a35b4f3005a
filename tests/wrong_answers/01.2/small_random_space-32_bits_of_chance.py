"""Cuts the UUID down to eight hex digits. Breaks "chance will do if it has 100 bits or more"."""

import uuid

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


class Generator(Node):
    def on_generate(self, message, sender, ctx):
        ctx.reply(message, GenerateOk(uuid.uuid4().hex[:8]))
