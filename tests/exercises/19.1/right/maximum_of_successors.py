"""Take the greatest of three candidate pairs, and save it."""

from labsupport import Error, Node, message

MAX_OFFSET_MS = 500


@message
class Stamp:
    after: list  # The new event happens after this timestamp. For a local event, it is [0, 0].


@message
class Stamped:
    timestamp: list  # This is [millis, counter].


class HybridClock(Node):
    def on_start(self, ctx):
        self.last = ctx.load("last", [0, 0])

    def on_stamp(self, message, sender, ctx):
        physical = int(ctx.now() * 1000)
        after = message.after
        if after[0] > physical + MAX_OFFSET_MS:
            ctx.reply(message, Error(22, "too far in the future"))
            return
        previous = self.last
        self.last = max([physical, 0], [previous[0], previous[1] + 1], [after[0], after[1] + 1])
        ctx.save(last=self.last)
        ctx.reply(message, Stamped(self.last))
