"""A spare's incarnation is forgotten after 30 seconds of silence."""

from tests.lessons import replication_reference as reference


class ViewService(reference.ViewService):
    def on_view_ping(self, message, sender, ctx):
        if sender not in self.view.incarnations and ctx.now() - self.last_ping.get(sender, 0) > 30:
            self.incarnations.pop(sender, None)
        super().on_view_ping(message, sender, ctx)
