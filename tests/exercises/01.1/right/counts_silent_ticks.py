"""Counts its own beats since each peer was heard; the allowance starts at 6 and grows by 10 with each restore, up
to 50."""

from labsupport import Node, message


@message
class Heartbeat:
    count: int
    clock_s: float


class Detector(Node):
    def on_start(self, ctx):
        self.ticks = 0
        self.silent = dict.fromkeys(ctx.peers, 0)
        self.allowed = dict.fromkeys(ctx.peers, 6)
        self.on_timer("tick", ctx)

    def on_timer(self, name, ctx):
        ctx.set_timer("tick", 0.1)
        self.ticks += 1
        for peer in ctx.peers:
            ctx.send(peer, Heartbeat(self.ticks, ctx.now()))
            self.silent[peer] += 1
            if self.silent[peer] == self.allowed[peer] + 1:
                ctx.note("suspect", peer=peer)

    def on_heartbeat(self, message, sender, ctx):
        if self.silent[sender] > self.allowed[sender]:
            ctx.note("restore", peer=sender)
            self.allowed[sender] = min(self.allowed[sender] + 10, 50)
        self.silent[sender] = 0
