"""A server accepts commands of earlier views."""

from labsupport.lessons.l20_replication.contract import apply_command
from tests.lessons import replication_reference as reference
from tests.lessons.replication_reference import BackupAck


class StoreServer(reference.StoreServer):
    def on_forward(self, message, sender, ctx):
        if message.view <= self.view.number:
            apply_command(self.data, self.sessions, message.command)
            ctx.send(sender, BackupAck(message.view, message.index))
