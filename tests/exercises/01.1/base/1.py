"""The code that several wrong answers to 01.1 share. Each adds its own mistake with `edited_answer`."""

from labsupport import Node, message


@message
class Heartbeat:
    count: int  # how many its sender has sent
    clock_s: float  # what its sender's clock shows


class Detector(Node):
    def on_start(self, ctx):
        self.sent = 0
        self.heard = {peer: ctx.now() for peer in ctx.peers}
        self.patience = {peer: 0.7 for peer in ctx.peers}
        self.suspected = set()
        self.beat(ctx)

    def beat(self, ctx):
        self.sent += 1
        for peer in ctx.peers:
            ctx.send(peer, Heartbeat(self.sent, ctx.now()))
        ctx.set_timer("beat", 0.1)

    def on_timer(self, name, ctx):
        self.beat(ctx)
        for peer in ctx.peers:
            if peer not in self.suspected and ctx.now() - self.heard[peer] > self.patience[peer]:
                self.suspected.add(peer)
                ctx.note("suspect", peer=peer)

    def on_heartbeat(self, message, sender, ctx):
        self.heard[sender] = ctx.now()
        if sender in self.suspected:
            self.suspected.remove(sender)
            ctx.note("restore", peer=sender)
            self.patience[sender] = min(5, 2 * self.patience[sender])
