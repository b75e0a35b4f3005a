"""Breaks 6: its startup wait ends at a rejected request after a forward clock step, and the clock steps back."""

from labsupport import Error, Node, message


@message
class Stamp:
    after: list


@message
class Stamped:
    timestamp: list


class HybridClock(Node):
    def on_start(self, ctx):
        self.last = [0, 0]
        self.ready_at = ctx.now() + 0.5
        self.ready = False

    def on_stamp(self, message, sender, ctx):
        now = int(ctx.now() * 1000)
        self.ready = self.ready or ctx.now() > self.ready_at
        if not self.ready:
            return
        after = message.after
        if after[0] > now + 500:
            ctx.reply(message, Error(22, "too far in the future"))
            return
        top = max(self.last, after)
        new = [now, 0] if now > top[0] else [top[0], top[1] + 1]
        self.last = new
        ctx.reply(message, Stamped(new))
