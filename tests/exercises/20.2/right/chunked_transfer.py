"""One queue carries the state and the commands to the backup, in chunks of ten items."""

from collections import deque
from dataclasses import asdict

from labsupport import Node, message
from labsupport.lessons.l20_replication.contract import View, ViewPing, apply_command


@message
class Step:
    view: int
    number: int
    items: list


@message
class Done:
    pass


class StoreServer(Node):
    def on_start(self, ctx):
        self.incarnation = ctx.load("incarnation", 0) + 1
        ctx.save(incarnation=self.incarnation)
        self.view, self.acked, self.data, self.sessions, self.role = View(0, None, None, {}), 0, {}, {}, None
        self.reset()
        ctx.set_timer("tick", 0.0)

    def on_view(self, m, sender, ctx):
        if m.number > self.view.number:
            self.view = m
            mine = m.incarnations.get(ctx.me) == self.incarnation
            self.role = None if not mine else "primary" if m.primary == ctx.me else "backup"
            self.reset()
            self.begin(ctx)

    def reset(self):
        self.queue, self.number, self.busy, self.staged = deque(), 0, False, {"data": {}, "sessions": {}}

    def on_timer(self, name, ctx):
        ctx.send("views", ViewPing(self.incarnation, self.acked))
        ctx.set_timer("tick", 0.1)

    def begin(self, ctx):
        if self.role == "primary":
            self.queue.extend((["data", k, v], None) for k, v in self.data.items())
            self.queue.extend((["sessions", k, v], None) for k, v in self.sessions.items())
            self.queue.append((["switch"], None))
            ctx.spawn(self.pump(ctx))

    async def on_command(self, m, sender, ctx):
        if self.role == "primary" and all(item != ["run", asdict(m)] for item, _ in self.queue):
            self.queue.append((["run", asdict(m)], apply_command(self.data, self.sessions, m)))
            await self.pump(ctx)

    async def pump(self, ctx):
        if self.busy:
            return
        view, self.busy = self.view, True
        while self.queue:
            batch, wait = list(self.queue)[:10], 0.1
            self.number += 1
            while view.backup is not None and self.view is view:
                try:
                    await ctx.rpc(
                        view.backup, Step(view.number, self.number, [item for item, _ in batch]), timeout_s=wait
                    )
                    break
                except TimeoutError:
                    wait = min(1.0, wait * 2)
            if self.view is not view:
                return
            for item, result in batch:
                self.queue.popleft()
                if item[0] == "switch":
                    self.acked = view.number
                elif item[0] == "run":
                    ctx.send(item[1]["client"], result)
        self.busy = False

    def on_step(self, m, sender, ctx):
        if self.role != "backup" or m.view != self.view.number:
            return
        if m.number == self.number + 1:
            self.number += 1
            for kind, *rest in m.items:
                if kind == "run":
                    apply_command(self.data, self.sessions, rest[0])
                elif kind == "switch":
                    self.data, self.sessions = self.staged["data"], self.staged["sessions"]
                else:
                    self.staged[kind][rest[0]] = rest[1]
        ctx.reply(m, Done())
