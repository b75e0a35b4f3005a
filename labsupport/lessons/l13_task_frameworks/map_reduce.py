"""The workers of MapReduce, and what they and their coordinator tell each other.

The steps are those of section 3.1 in J. Dean, S. Ghemawat: MapReduce, OSDI 2004. There, data between the steps lie on
the workers' disks; here they travel in the messages.
"""

from __future__ import annotations

import zlib
from collections import Counter

from labsupport.errors import LearnerError
from labsupport.node.contract import Node
from labsupport.node.messages import message

PARTS = 3  # so many reduce tasks share the words


@message
class Count:
    """From a client: count the words of these texts. The answer to it is a `Counted`."""

    texts: list


@message
class Counted:
    counts: dict


@message
class Free:
    """From a worker that has nothing to do, ten times a second."""


@message
class Task:
    """For a worker: do this step, "map" or "reduce", with these data."""

    id: int
    step: str
    data: object


@message
class Done:
    """From a worker: what has come of a task."""

    id: int
    data: object


@message
class Leave:
    """For a worker: there is nothing left to do, for good."""


def map_words(text: str) -> list[dict[str, int]]:
    """How often each word is in a text, in one dictionary for each part."""
    parts: list[dict[str, int]] = [{} for _ in range(PARTS)]
    for word, count in Counter(text.split()).items():
        parts[zlib.crc32(word.encode()) % PARTS][word] = count
    return parts


def reduce_words(counts: list[dict[str, int]]) -> dict[str, int]:
    """How often each word of one part is in all texts: the sum of what the maps have found."""
    total: Counter[str] = Counter()
    for each in counts:
        total.update(each)
    return dict(total)


class Worker(Node):
    """It asks for tasks until it is sent away. A subclass may be slower."""

    takes_s = 0.5

    def on_start(self, ctx):
        self.busy = self.gone = False
        ctx.set_timer("ask", 0.0)

    def on_timer(self, name, ctx):
        if not self.gone:
            ctx.set_timer("ask", 0.1)
            if not self.busy:
                ctx.send("coordinator", Free())

    async def on_task(self, message, sender, ctx):
        if not self.busy:
            self.busy = True
            await ctx.sleep(self.takes_s)
            self.busy = False
            do = map_words if message.step == "map" else reduce_words
            try:
                found = do(message.data)
            except (TypeError, AttributeError):
                what = f"{ctx.me} cannot do the step {message.step!r} with {message.data!r}."
                raise LearnerError(what, do="give a map one text, and a reduce a list of dictionaries") from None
            ctx.send(sender, Done(message.id, found))

    def on_leave(self, message, sender, ctx):
        self.gone = True
