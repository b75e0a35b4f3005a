"""Sends the whole state to the backup after every command, and answers once that is acknowledged."""

from labsupport import Node, message
from labsupport.lessons.l20_replication.contract import View, ViewPing, apply_command


@message
class Mirror:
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
        self.acked, self.data, self.sessions, self.index, self.waiting = 0, {}, {}, 0, []
        ctx.set_timer("tick", 0.0)

    def has(self, role, ctx):
        return role == ctx.me and self.view.incarnations[ctx.me] == self.incarnation

    def on_timer(self, name, ctx):
        ctx.send("views", ViewPing(self.incarnation, self.acked))
        self.replicate(ctx)
        ctx.set_timer("tick", 0.1)

    def on_view(self, message, sender, ctx):
        if message.number > self.view.number:
            self.view, self.index, self.waiting = message, 0, []

    def on_command(self, message, sender, ctx):
        if self.has(self.view.primary, ctx):
            self.index += 1
            self.waiting.append((self.index, message.client, apply_command(self.data, self.sessions, message)))
            self.replicate(ctx)

    def replicate(self, ctx):
        if self.has(self.view.primary, ctx):
            if self.view.backup:
                ctx.send(self.view.backup, Mirror(self.view.number, self.index, self.data, self.sessions))
            else:
                self.on_backup_ack(BackupAck(self.view.number, self.index), ctx.me, ctx)

    def on_backup_ack(self, message, sender, ctx):
        if message.view == self.view.number and self.has(self.view.primary, ctx):
            self.acked = message.view
            for index, client, result in self.waiting:
                if index <= message.index:
                    ctx.send(client, result)
            self.waiting = [one for one in self.waiting if one[0] > message.index]

    def on_mirror(self, message, sender, ctx):
        if message.view == self.view.number and self.has(self.view.backup, ctx):
            if message.index >= self.index:
                self.index, self.data, self.sessions = message.index, message.data, message.sessions
            ctx.reply(message, BackupAck(message.view, self.index))
