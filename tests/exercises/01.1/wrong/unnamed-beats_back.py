"""Heartbeats are answered by heartbeats, and the first one that gets lost ends them for good."""

from labsupport import Node, message


@message
class Heartbeat:
    count: int  # how many its sender has sent
    clock_s: float  # what its sender's clock shows


class Detector(Node):
    def on_start(self, ctx):
        self.count = 0
        self.heard = {peer: ctx.now() for peer in ctx.peers}
        self.suspects = set()
        for peer in ctx.peers:
            ctx.send(peer, Heartbeat(0, ctx.now()))
        ctx.set_timer("look", 0.1)

    async def on_heartbeat(self, message, sender, ctx):
        self.heard[sender] = ctx.now()
        if sender in self.suspects:
            self.suspects.remove(sender)
            ctx.note("restore", peer=sender)
        await ctx.sleep(0.1)
        self.count += 1
        ctx.send(sender, Heartbeat(self.count, ctx.now()))

    def on_timer(self, name, ctx):
        for peer in ctx.peers:
            if peer not in self.suspects and ctx.now() - self.heard[peer] > 0.7:
                self.suspects.add(peer)
                ctx.note("suspect", peer=peer)
        ctx.set_timer("look", 0.1)
