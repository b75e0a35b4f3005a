"""One task sends, and one task for each peer goes round trusting, suspecting and restoring it."""

from labsupport import Node, message


@message
class Heartbeat:
    count: int
    clock_s: float


class Detector(Node):
    async def on_start(self, ctx):
        self.last = {peer: ctx.now() for peer in ctx.peers}
        for peer in ctx.peers:
            ctx.spawn(self.watch(peer, ctx))
        count = 0
        while True:
            count += 1
            for peer in ctx.peers:
                ctx.send(peer, Heartbeat(count, ctx.now()))
            await ctx.sleep(0.1)

    async def watch(self, peer, ctx):
        limit = 0.6
        while True:
            while ctx.now() - self.last[peer] < limit:
                await ctx.sleep(0.1)
            ctx.note("suspect", peer=peer)
            before = self.last[peer]
            while self.last[peer] == before:
                await ctx.sleep(0.1)
            ctx.note("restore", peer=peer)
            limit = 3.5

    def on_heartbeat(self, message, sender, ctx):
        self.last[sender] = ctx.now()
