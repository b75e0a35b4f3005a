"""A function with a cache that counts: each node has its own."""

import functools

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


@functools.cache
def state():
    return [0]


class Generator(Node):
    def on_generate(self, message, sender, ctx):
        state()[0] += 1
        ctx.reply(message, GenerateOk(state()[0]))
