"""A ping of an old incarnation counts as a heartbeat."""

from tests.lessons import replication_reference as reference


class ViewService(reference.ViewService):
    def on_view_ping(self, message, sender, ctx):
        self.last_ping[sender] = ctx.now()
        if message.incarnation >= self.incarnations.get(sender, 0):
            self.incarnations[sender] = message.incarnation
            self.last_ping[sender] = ctx.now()
            if sender == self.view.primary and self.holds_role(sender, ctx):
                self.acked = max(self.acked, message.acked)
            self.update_view(sender, ctx)
        ctx.reply(message, self.view)
