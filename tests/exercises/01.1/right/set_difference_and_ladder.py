"""Works out the set of overdue peers on each beat and notes how it differs from the last; limits come from a
ladder."""

import collections

from labsupport import Node, message


@message
class Heartbeat:
    count: int
    clock_s: float


class Detector(Node):
    LADDER = (0.55, 1.5, 3.0, 5.0)

    def on_start(self, ctx):
        self.sent = 0
        self.overdue = set()
        self.restores = collections.Counter()
        self.last = dict.fromkeys(ctx.peers, ctx.now())
        self.on_timer("round", ctx)

    def limit(self, peer):
        return self.LADDER[min(self.restores[peer], len(self.LADDER) - 1)]

    def on_timer(self, name, ctx):
        self.sent += 1
        for peer in ctx.peers:
            ctx.send(peer, Heartbeat(count=self.sent, clock_s=ctx.now()))
        overdue = {peer for peer in ctx.peers if ctx.now() - self.last[peer] > self.limit(peer)}
        for peer in sorted(overdue - self.overdue):
            ctx.note("suspect", peer=peer)
        for peer in sorted(self.overdue - overdue):
            self.restores[peer] += 1
            ctx.note("restore", peer=peer)
        self.overdue = overdue
        ctx.set_timer("round", 0.1)

    def on_heartbeat(self, message, sender, ctx):
        self.last[sender] = ctx.now()
