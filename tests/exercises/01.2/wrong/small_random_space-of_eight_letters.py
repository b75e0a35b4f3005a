"""Eight letters and digits look like plenty, and are 41 bits."""

import random
import string

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


class Generator(Node):
    def on_generate(self, message, sender, ctx):
        ctx.reply(message, GenerateOk("".join(random.choices(string.ascii_lowercase + string.digits, k=8))))
