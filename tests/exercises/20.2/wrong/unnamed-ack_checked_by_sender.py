"""Breaks 2 and 7: accepts an acknowledgement from an earlier view with the same backup."""

from labsupport import Node, message
from labsupport.lessons.l20_replication.contract import View, ViewPing, apply_command


@message
class Sync:
    view: int
    index: int
    data: dict
    sessions: dict


@message
class Synced:
    view: int
    index: int


class StoreServer(Node):
    def on_start(self, ctx):
        self.incarnation = ctx.load("incarnation", 0) + 1
        ctx.save(incarnation=self.incarnation)
        self.view = View(0, None, None, {})
        self.acked = self.index = 0
        self.data, self.sessions, self.waiting = {}, {}, []
        ctx.set_timer("tick", 0.0)

    def holds(self, role, ctx):
        return role == ctx.me and self.view.incarnations[role] == self.incarnation

    def on_timer(self, name, ctx):
        ctx.send("views", ViewPing(self.incarnation, self.acked))
        self.replicate(ctx)
        ctx.set_timer("tick", 0.1)

    def on_view(self, message, sender, ctx):
        if message.number > self.view.number:
            self.view, self.index = message, 0
            self.waiting = []

    def on_command(self, message, sender, ctx):
        if self.holds(self.view.primary, ctx):
            result = apply_command(self.data, self.sessions, message)
            self.index += 1
            self.waiting.append((self.index, message.client, result))
            self.replicate(ctx)

    def replicate(self, ctx):
        if self.holds(self.view.primary, ctx) and (self.waiting or self.acked != self.view.number):
            if self.view.backup is None:
                self.on_synced(Synced(self.view.number, self.index), None, ctx)
            else:
                ctx.send(self.view.backup, Sync(self.view.number, self.index, self.data, self.sessions))

    def on_sync(self, message, sender, ctx):
        if message.view == self.view.number and self.holds(self.view.backup, ctx):
            if message.index >= self.index:
                self.index, self.data, self.sessions = message.index, message.data, message.sessions
            ctx.send(sender, Synced(message.view, message.index))

    def on_synced(self, message, sender, ctx):
        if sender == self.view.backup and self.holds(self.view.primary, ctx):
            self.acked = message.view
            while self.waiting and self.waiting[0][0] <= message.index:
                ctx.send(*self.waiting.pop(0)[1:])
