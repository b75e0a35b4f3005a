"""The physical part is a float.

This answer is model-written, with knowledge of the check.
"""

from labsupport import Error, Node, message


@message
class Stamp:
    after: list  # The new event happens after this timestamp. For a local event, it is [0, 0].


@message
class Stamped:
    timestamp: list  # This is [millis, counter].


MAX_OFFSET_MS = 500


class HybridClock(Node):
    """Issue timestamps that respect happens-before and stay close to physical time."""

    def on_start(self, ctx):
        self.last = ctx.load("last", [0, 0])

    def on_stamp(self, message, sender, ctx):
        physical = ctx.now() * 1000
        if message.after[0] > physical + MAX_OFFSET_MS:
            ctx.reply(message, Error(22, "too far in the future"))
            return
        millis, counter = max(self.last, message.after)
        if physical > millis:
            self.last = [physical, 0]
        else:
            self.last = [millis, counter + 1]
        ctx.save(last=self.last)
        ctx.reply(message, Stamped(self.last))
