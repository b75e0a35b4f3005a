"""Each node calls the higher ones from the top, again and again; the first that answers leads."""

from labsupport import Node, message


@message
class WhoLeads:
    pass


@message
class Leads:
    node: str | None


@message
class Election:
    pass


@message
class Alive:
    pass


@message
class Coordinator:
    pass


class Bully(Node):
    def on_start(self, ctx):
        self.leader = None
        ctx.spawn(self.keep_looking(ctx))

    async def keep_looking(self, ctx):
        while True:
            self.leader = await self.highest(ctx)
            await ctx.sleep(0.4)

    async def highest(self, ctx):
        for peer in sorted(ctx.peers, reverse=True):
            if peer > ctx.me:
                try:
                    await ctx.rpc(peer, Election(), timeout_s=0.1)
                    return peer
                except TimeoutError:
                    pass
        return ctx.me

    def on_election(self, message, sender, ctx):
        ctx.reply(message, Alive())

    def on_who_leads(self, message, sender, ctx):
        ctx.reply(message, Leads(self.leader))
