"""The backup of any view is promoted after 30 seconds."""

from tests.lessons import replication_reference as reference


class ViewService(reference.ViewService):
    def update_view(self, sender, ctx):
        if self.view.primary and ctx.now() - self.last_ping[self.view.primary] > 30:
            self.acked = self.view.number
        super().update_view(sender, ctx)
