"""Only four servers are tracked."""

from tests.lessons import replication_reference as reference


class ViewService(reference.ViewService):
    def on_view_ping(self, message, sender, ctx):
        if sender in self.last_ping or len(self.last_ping) < 4:
            super().on_view_ping(message, sender, ctx)
        else:
            ctx.reply(message, self.view)
