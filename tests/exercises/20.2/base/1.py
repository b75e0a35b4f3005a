"""The code that several wrong answers to 20.2 share. Each adds its own mistake with `edited_answer`."""

from copy import deepcopy
from dataclasses import asdict

from labsupport import Node, message
from labsupport.lessons.l20_replication.contract import View, ViewPing, apply_command


@message
class Transfer:
    view: int
    data: dict
    sessions: dict


@message
class Forward:
    view: int
    index: int
    command: dict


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
        elif message not in self.queue:
            self.queue.append(message)
            self.replicate(ctx)

    def replicate(self, ctx):
        view = self.view
        if not self.holds(view.primary, ctx) or view.backup is None:
            return
        if self.index < 0:
            state = Transfer(view.number, deepcopy(self.data), deepcopy(self.sessions))
            ctx.send(view.backup, state)
            return
        for index, command in enumerate(self.queue[:1], self.index + 1):
            ctx.send(view.backup, Forward(view.number, index, asdict(command)))

    def on_backup_ack(self, message, sender, ctx):
        if not self.holds(self.view.primary, ctx) or message.view != self.view.number:
            return
        if message.index == self.index + 1:
            self.index += 1
            self.acked = self.view.number
            if self.index > 0 and self.queue:
                self.answer(self.queue.pop(0), ctx)
            self.replicate(ctx)  # Continue with the next command.

    def on_transfer(self, message, sender, ctx):
        if message.view == self.view.number and self.holds(self.view.backup, ctx):
            if self.index == -1:
                self.data = message.data
                self.sessions = message.sessions
                self.index = 0
            ctx.send(sender, BackupAck(message.view, 0))

    def on_forward(self, message, sender, ctx):
        if self.holds(self.view.backup, ctx) and message.view == self.view.number:
            if message.index == self.index + 1:
                apply_command(self.data, self.sessions, message.command)
                self.index += 1
            ctx.send(sender, BackupAck(message.view, self.index))
