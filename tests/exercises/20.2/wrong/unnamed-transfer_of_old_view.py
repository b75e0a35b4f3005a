"""A backup installs a transfer of an earlier view."""

from tests.lessons import replication_reference as reference
from tests.lessons.replication_reference import BackupAck


class StoreServer(reference.StoreServer):
    def on_transfer(self, message, sender, ctx):
        if message.view > self.view.number or self.view.backup != ctx.me:
            return
        if self.index == 0:
            self.data = message.data
            self.sessions = message.sessions
            self.index = 1
        ctx.send(sender, BackupAck(message.view, 0))
