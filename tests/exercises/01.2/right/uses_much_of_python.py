"""Draws, logs, caches and counts with what Python has, and keeps nothing there."""

import collections
import dataclasses
import functools
import logging
import random
import re

from labsupport import Node, message


@message
class Generate:
    pass


@message
class GenerateOk:
    id: object


logging.basicConfig(level=logging.ERROR)


@dataclasses.dataclass(frozen=True)
class Id:
    node: str
    life: int
    number: int


@functools.cache
def place(node):
    return int(re.sub(r"\D", "", node))


class Generator(Node):
    def on_start(self, ctx):
        random.seed()
        self.life = ctx.load("life", 0) + 1
        ctx.save(life=self.life)
        self.given = collections.Counter()

    def on_generate(self, message, sender, ctx):
        import json
        import string

        self.given[sender] += 1
        new = Id(random.choice(string.ascii_letters) + str(place(ctx.me)), self.life, self.given.total())
        logging.info("%s was given %s", sender, new)
        ctx.reply(message, GenerateOk(json.dumps(dataclasses.astuple(new))))
