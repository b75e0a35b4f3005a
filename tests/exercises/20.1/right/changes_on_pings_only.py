"""Change the view only when a ping arrives."""

from labsupport import Node
from labsupport.lessons.l20_replication.contract import View

FAILURE_TIMEOUT_S = 0.5


class ViewService(Node):
    def on_start(self, ctx):
        self.view = View(0, None, None, {})
        self.latest = {}
        self.seen = {}
        self.acked = False

    def alive(self, name, ctx):
        return ctx.now() - self.seen[name] <= FAILURE_TIMEOUT_S

    def healthy(self, name, ctx):
        if name is None:
            return False
        return self.alive(name, ctx) and self.latest[name] == self.view.incarnations[name]

    def change(self, primary, backup):
        members = {name: self.latest[name] for name in (primary, backup) if name}
        self.acked = False
        self.view = View(self.view.number + 1, primary, backup, members)

    def spare(self, primary, ctx):
        spares = [name for name in self.latest if name != primary and self.alive(name, ctx)]
        return min(spares, default=None)

    def advance(self, ctx):
        view = self.view
        if self.healthy(view.primary, ctx):
            if not self.healthy(view.backup, ctx):
                spare = self.spare(view.primary, ctx)
                if spare or view.backup:
                    self.change(view.primary, spare)
        elif self.acked and self.healthy(view.backup, ctx):
            self.change(view.backup, self.spare(view.backup, ctx))

    def on_view_ping(self, message, sender, ctx):
        if message.incarnation >= self.latest.get(sender, 0):
            self.latest[sender] = message.incarnation
            self.seen[sender] = ctx.now()
        if self.view.number == 0:
            self.change(sender, None)
        if sender == self.view.primary and message.incarnation == self.view.incarnations[sender]:
            self.acked |= message.acked == self.view.number
        self.advance(ctx)
        ctx.reply(message, self.view)

    def on_get_view(self, message, sender, ctx):
        ctx.reply(message, self.view)
