"""Looks at the silence of each peer on every beat; the patience doubles with each restore, up to 5 s."""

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
            if peer not in self.suspected and ctx.now() - self.heard[peer] > self.patience[peer]:
                self.suspected.add(peer)
                ctx.note("suspect", peer=peer)
        ctx.set_timer("beat", 0.1)

    def on_heartbeat(self, message, sender, ctx):
        self.heard[sender] = ctx.now()
        if sender in self.suspected:
            self.suspected.remove(sender)
            self.patience[sender] = min(2 * self.patience[sender], 5.0)
            ctx.note("restore", peer=sender)
