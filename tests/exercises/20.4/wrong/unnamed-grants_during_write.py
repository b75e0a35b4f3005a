"""An append ignores the leases that are granted while it waits."""

from labsupport.lessons.l20_replication.contract import apply_command
from tests.lessons import replication_reference as reference


class Origin(reference.Origin):
    async def on_command(self, message, sender, ctx):
        await ctx.sleep(max(0.0, self.grace_ends - ctx.now()))
        holders = self.leases.get(message.key, {})
        for holder, expires in list(holders.items()):
            await self.revoke(message.key, holder, expires, ctx)
            holders.pop(holder, None)
        result = apply_command(self.data, self.sessions, message)
        ctx.save(data=self.data, sessions=self.sessions)
        ctx.send(message.client, result)


Cache = reference.Cache
