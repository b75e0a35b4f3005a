"""Breaks 2 and 5: a rejected request moves the clock to the physical reading, and resets the counter."""

from labsupport import Error, Node, message


@message
class Stamp:
    after: list


@message
class Stamped:
    timestamp: list


class HybridClock(Node):
    def on_start(self, ctx):
        self.last = ctx.load("last", [0, 0])

    def on_stamp(self, message, sender, ctx):
        now = int(ctx.now() * 1000)
        after = message.after
        if after[0] > now + 500:
            ctx.reply(message, Error(22, "too far in the future"))
            self.last = [max(now, self.last[0]), 0]
            return
        top = max(self.last, after)
        new = [now, 0] if now > top[0] else [top[0], top[1] + 1]
        ctx.save(last=new)
        self.last = new
        ctx.reply(message, Stamped(new))
