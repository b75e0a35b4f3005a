"""Reads no clock to judge: each peer has a watchdog timer of 0.7 s, and of 4 s once it has been restored."""

from labsupport import Node, message


@message
class Heartbeat:
    count: int
    clock_s: float


class Detector(Node):
    def on_start(self, ctx):
        self.sent, self.down, self.forgiven = 0, set(), set()
        for peer in ctx.peers:
            ctx.set_timer(peer, 0.7)
        self.beat(ctx)

    def beat(self, ctx):
        self.sent += 1
        for peer in ctx.peers:
            ctx.send(peer, Heartbeat(self.sent, ctx.now()))
        ctx.set_timer("beat", 0.1)

    def on_timer(self, name, ctx):
        if name == "beat":
            self.beat(ctx)
        else:
            self.down.add(name)
            ctx.note("suspect", peer=name)

    def on_heartbeat(self, message, sender, ctx):
        if sender in self.down:
            self.down.remove(sender)
            self.forgiven.add(sender)
            ctx.note("restore", peer=sender)
        ctx.set_timer(sender, 4.0 if sender in self.forgiven else 0.7)
