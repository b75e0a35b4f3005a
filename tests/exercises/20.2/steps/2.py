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
    index: int  # This numbers the commands of one view, from 1.
    command: dict


@message
class BackupAck:
    view: int
    index: int  # The index 0 acknowledges the state transfer.


class StoreServer(Node):
    """Act as the primary, the backup or a spare, as the current view demands."""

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

    def reset(self):
        self.index = 0  # This is the next step of the view. Step 0 is the state transfer.
        self.queue = []

    def on_view(self, message, sender, ctx):
        if message.number != self.view.number:
            self.view = message
            self.reset()
            self.replicate(ctx)

    def on_command(self, message, sender, ctx):
        if self.view.primary != ctx.me:
            return
        if message.op == "get":
            ctx.send(message.client, apply_command(self.data, self.sessions, message))
        elif message not in self.queue:
            self.queue.append(message)
            if len(self.queue) == 1:
                self.replicate(ctx)

    def replicate(self, ctx):
        view = self.view
        if view.primary != ctx.me or (self.index > 0 and not self.queue):
            return
        if view.backup is None:
            self.finish_step(ctx)
        elif self.index == 0:
            ctx.send(view.backup, Transfer(view.number, self.data, self.sessions))
        else:
            ctx.send(view.backup, Forward(view.number, self.index, asdict(self.queue[0])))

    def on_backup_ack(self, message, sender, ctx):
        if message.view == self.view.number and message.index == self.index:
            self.finish_step(ctx)

    def finish_step(self, ctx):
        if self.index == 0:
            self.acked = self.view.number
        else:
            command = self.queue.pop(0)
            ctx.send(command.client, apply_command(self.data, self.sessions, command))
        self.index += 1
        self.replicate(ctx)

    def on_transfer(self, message, sender, ctx):
        self.data = message.data
        self.sessions = message.sessions
        ctx.send(sender, BackupAck(message.view, 0))

    def on_forward(self, message, sender, ctx):
        apply_command(self.data, self.sessions, message.command)
        ctx.send(sender, BackupAck(message.view, message.index))
