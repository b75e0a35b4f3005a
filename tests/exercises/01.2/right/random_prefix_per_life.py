"""Draws 128 random bits once in each life and appends a counter; needs no disk."""

import secrets

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


class Generator(Node):
    def on_start(self, ctx):
        self.prefix = secrets.token_hex(16)
        self.count = 0

    def on_generate(self, message, sender, ctx):
        self.count += 1
        ctx.reply(message, GenerateOk(f"{self.prefix}:{self.count}"))
