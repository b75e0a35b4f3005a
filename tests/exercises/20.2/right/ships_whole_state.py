"""The primary applies each command first, and sends its whole state in concurrent RPCs."""

from labsupport import Node, message
from labsupport.lessons.l20_replication.contract import View, ViewPing, apply_command


@message
class Mirror:
    version: list
    state: list


@message
class Mirrored:
    ok: bool


class StoreServer(Node):
    async def on_start(self, ctx):
        starts = ctx.load("starts", 0) + 1
        ctx.save(starts=starts)
        self.view = View(0, None, None, {})
        self.acked = 0
        self.state = [{}, {}]
        self.version = [0, 0]
        while True:
            ctx.spawn(self.ping(starts, ctx))
            await ctx.sleep(0.1)

    async def ping(self, starts, ctx):
        try:
            view = await ctx.rpc("views", ViewPing(starts, self.acked))
        except TimeoutError:
            return
        if view.number > self.view.number and view.incarnations.get(ctx.me) in (None, starts):
            self.view = view
        view = self.view
        if view.primary == ctx.me and self.acked < view.number and await self.mirror(ctx):
            self.acked = max(self.acked, view.number)

    async def mirror(self, ctx):
        self.version = [self.view.number, self.version[1] + 1]
        try:
            return not self.view.backup or (await ctx.rpc(self.view.backup, Mirror(self.version, self.state))).ok
        except TimeoutError:
            return False

    async def on_command(self, message, sender, ctx):
        if self.view.primary == ctx.me:
            result = apply_command(*self.state, message)
            if await self.mirror(ctx):
                ctx.reply(message, result)

    def on_mirror(self, message, sender, ctx):
        ok = message.version[0] == self.view.number
        if ok and message.version > self.version:
            self.version = message.version
            self.state = message.state
        ctx.reply(message, Mirrored(ok))
