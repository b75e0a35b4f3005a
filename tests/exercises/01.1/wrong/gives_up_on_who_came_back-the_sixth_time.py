"""Who has come back five times is never suspected again, so as not to be wrong a sixth time."""

from labsupport import Node, message


@message
class Heartbeat:
    count: int  # how many its sender has sent
    clock_s: float  # what its sender's clock shows


class Detector(Node):
    def on_start(self, ctx):
        self.count = 0
        self.heard = {peer: ctx.now() for peer in ctx.peers}
        self.patience = {peer: 0.5 for peer in ctx.peers}
        self.suspected = set()
        self.returns = dict.fromkeys(ctx.peers, 0)
        self.on_timer("beat", ctx)

    def on_timer(self, name, ctx):
        self.count += 1
        for peer in ctx.peers:
            ctx.send(peer, Heartbeat(self.count, ctx.now()))
            if (
                peer not in self.suspected
                and self.returns[peer] < 5
                and ctx.now() - self.heard[peer] > self.patience[peer]
            ):
                self.suspected.add(peer)
                ctx.note("suspect", peer=peer)
        ctx.set_timer("beat", 0.1)

    def on_heartbeat(self, message, sender, ctx):
        self.heard[sender] = ctx.now()
        if sender in self.suspected:
            self.suspected.remove(sender)
            self.returns[sender] += 1
            ctx.note("restore", peer=sender)
