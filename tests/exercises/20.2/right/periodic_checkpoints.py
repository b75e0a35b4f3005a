"""Apply commands at once, and hold their results until the backup has a later checkpoint."""

from copy import deepcopy

from labsupport import Node, message
from labsupport.lessons.l20_replication.contract import View, ViewPing, apply_command


@message
class Transfer:
    view: int
    index: int
    data: dict
    sessions: dict


@message
class BackupAck:
    view: int
    index: int


class StoreServer(Node):
    def on_start(self, ctx):
        self.incarnation = ctx.load("incarnation", 0) + 1
        ctx.save(incarnation=self.incarnation)
        self.view = View(0, None, None, {})
        self.acked = 0
        self.data = {}
        self.sessions = {}
        self.reset()
        ctx.set_timer("tick", 0.0)

    def on_timer(self, name, ctx):
        ctx.send("views", ViewPing(self.incarnation, self.acked))
        self.replicate(ctx)
        ctx.set_timer("tick", 0.1)

    def holds(self, role, ctx):
        return role == ctx.me and self.view.incarnations[role] == self.incarnation

    def on_view(self, message, sender, ctx):
        if message.number > self.view.number:
            self.view = message
            self.reset()
            if self.holds(message.primary, ctx) and message.backup is None:
                self.acked = message.number

    def reset(self):
        self.index = -1
        self.queue = []

    def answer(self, command, ctx):
        ctx.send(command.client, apply_command(self.data, self.sessions, command))

    def on_command(self, message, sender, ctx):
        if not self.holds(self.view.primary, ctx):
            return
        if self.view.backup is None:
            self.answer(message, ctx)
            return
        result = apply_command(self.data, self.sessions, message)
        self.queue.append((self.index + 1, message.client, result))

    def replicate(self, ctx):
        view = self.view
        if self.holds(view.primary, ctx) and view.backup:
            self.index += 1
            state = Transfer(view.number, self.index, deepcopy(self.data), deepcopy(self.sessions))
            ctx.send(view.backup, state)

    def on_backup_ack(self, message, sender, ctx):
        if self.holds(self.view.primary, ctx) and message.view == self.view.number:
            self.acked = message.view
            while self.queue and self.queue[0][0] <= message.index:
                _, client, result = self.queue.pop(0)
                ctx.send(client, result)

    def on_transfer(self, message, sender, ctx):
        if message.view == self.view.number and self.holds(self.view.backup, ctx):
            if message.index > self.index:
                self.data = message.data
                self.sessions = message.sessions
                self.index = message.index
            ctx.send(sender, BackupAck(message.view, self.index))
