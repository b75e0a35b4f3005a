"""Break requirement 7: after a backward clock step, the offset is measured from the highest earlier reading.

This answer is model-written, without knowledge of the check.
"""

from labsupport import Error, Node, message


@message
class Stamp:
    after: list  # The new event happens after this timestamp. For a local event, it is [0, 0].


@message
class Stamped:
    timestamp: list  # This is [millis, counter].


class HybridClock(Node):
    def on_start(self, ctx):
        self.last = ctx.load("last", [0, 0])
        self.high = 0

    def on_stamp(self, message, sender, ctx):
        now = self.high = max(self.high, int(ctx.now() * 1000))
        after = message.after
        if after[0] > now + 500:
            ctx.reply(message, Error(22, "too far in the future"))
            return
        top = max(self.last, after)
        new = [now, 0] if now > top[0] else [top[0], top[1] + 1]
        ctx.save(last=new)
        self.last = new
        ctx.reply(message, Stamped(new))
