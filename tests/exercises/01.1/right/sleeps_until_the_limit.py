"""A coroutine for each peer sleeps until the limit, and looks again."""

from labsupport import Node, message


@message
class Heartbeat:
    count: int
    clock_s: float


class Detector(Node):
    def on_start(self, ctx):
        self.heard = dict.fromkeys(ctx.peers, ctx.now())
        for peer in ctx.peers:
            ctx.spawn(self.watch(peer, ctx))
        ctx.spawn(self.beat(ctx))

    async def beat(self, ctx):
        count = 0
        while True:
            count += 1
            for peer in ctx.peers:
                ctx.send(peer, Heartbeat(count, ctx.now()))
            await ctx.sleep(0.1)

    async def watch(self, peer, ctx):
        limit = 0.5
        while True:
            while ctx.now() - self.heard[peer] < limit:
                await ctx.sleep(self.heard[peer] + limit - ctx.now())
            ctx.note("suspect", peer=peer)
            last = self.heard[peer]
            while self.heard[peer] == last:
                await ctx.sleep(0.05)
            ctx.note("restore", peer=peer)
            limit = min(2 * limit, 5)

    def on_heartbeat(self, message, sender, ctx):
        self.heard[sender] = ctx.now()
