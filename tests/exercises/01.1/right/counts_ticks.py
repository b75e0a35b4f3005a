"""Reads no clock at all: counts its own ticks since the last heartbeat, 7 at first, 50 for who came back once."""

from labsupport import Node, message


@message
class Heartbeat:
    count: int  # how many its sender has sent
    clock_s: float  # what its sender's clock shows


class Detector(Node):
    def on_start(self, ctx):
        self.ticks = 0
        self.silent = dict.fromkeys(ctx.peers, 0)
        self.suspected = []
        self.came_back = []
        ctx.set_timer("tick", 0.1)

    def on_timer(self, name, ctx):
        self.ticks = self.ticks + 1
        for peer in ctx.peers:
            ctx.send(peer, Heartbeat(self.ticks, ctx.now()))
            self.silent[peer] = self.silent[peer] + 1
            limit = 50 if peer in self.came_back else 7
            if self.silent[peer] > limit and peer not in self.suspected:
                self.suspected.append(peer)
                ctx.note("suspect", peer=peer)
        ctx.set_timer("tick", 0.1)

    def on_heartbeat(self, message, sender, ctx):
        self.silent[sender] = 0
        if sender in self.suspected:
            self.suspected.remove(sender)
            ctx.note("restore", peer=sender)
            if sender not in self.came_back:
                self.came_back.append(sender)
