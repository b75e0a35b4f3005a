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
        pass

    def on_view(self, message, sender, ctx):
        self.view = message
        self.acked = message.number

    def on_command(self, message, sender, ctx):
        if self.view.primary == ctx.me:
            ctx.send(message.client, apply_command(self.data, self.sessions, message))

    def replicate(self, ctx):
        pass  # Stage 2: The backup catches up even if messages are lost.

    def on_backup_ack(self, message, sender, ctx):
        raise NotImplementedError("acknowledge the view, or answer the client")

    def on_transfer(self, message, sender, ctx):
        raise NotImplementedError("as the backup, install the state")

    def on_forward(self, message, sender, ctx):
        raise NotImplementedError("as the backup, apply the command")
