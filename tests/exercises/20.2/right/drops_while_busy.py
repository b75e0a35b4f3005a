"""The primary has no queue, resends slowly, and leaves the rest to the clients' retries."""

from dataclasses import asdict

from labsupport import Node, message
from labsupport.lessons.l20_replication.contract import View, ViewPing, apply_command


@message
class Step:
    view: int
    payload: object


@message
class StepDone:
    pass


class StoreServer(Node):
    async def on_start(self, ctx):
        starts = ctx.load("starts", 0) + 1
        ctx.save(starts=starts)
        self.view = View(0, None, None, {})
        self.acked = 0
        self.state = [{}, {}]
        self.installed = 0
        self.is_idle = False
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
            self.is_idle = False
            if view.primary == ctx.me and await self.step(self.state, ctx):
                self.acked = view.number

    async def step(self, payload, ctx):
        view = self.view
        self.is_idle = False
        while view.backup and view is self.view:
            try:
                await ctx.rpc(view.backup, Step(view.number, payload), 0.5)
                break
            except TimeoutError:
                pass
        if view is self.view:
            self.is_idle = True
        return view is self.view

    async def on_command(self, message, sender, ctx):
        if self.is_idle and await self.step(asdict(message), ctx):
            ctx.send(sender, apply_command(*self.state, message))

    def on_step(self, message, sender, ctx):
        if message.view == self.view.number:
            if isinstance(message.payload, dict):
                apply_command(*self.state, message.payload)
            elif self.installed < message.view:
                self.installed = message.view
                self.state = message.payload
            ctx.reply(message, StepDone())
