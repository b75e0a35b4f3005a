"""Notes the suspicion again on every beat. Breaks "when you begin to suspect a peer"."""

from labsupport import Node, message


@message
class Heartbeat:
    count: int
    clock_s: float


class Detector(Node):
    def on_start(self, ctx):
        self.count = 0
        self.heard = {peer: ctx.now() for peer in ctx.peers}
        self.patience = {peer: 0.6 for peer in ctx.peers}
        self.suspected = set()
        self.on_timer("beat", ctx)

    def on_timer(self, name, ctx):
        self.count += 1
        for peer in ctx.peers:
            ctx.send(peer, Heartbeat(self.count, ctx.now()))
            if ctx.now() - self.heard[peer] > self.patience[peer]:
                self.suspected.add(peer)
                ctx.note("suspect", peer=peer)
        ctx.set_timer("beat", 0.1)

    def on_heartbeat(self, message, sender, ctx):
        self.heard[sender] = ctx.now()
        if sender in self.suspected:
            self.suspected.remove(sender)
            self.patience[sender] = min(2 * self.patience[sender], 5.0)
            ctx.note("restore", peer=sender)
