"""A restarted primary can acknowledge the view."""

from tests.lessons import replication_reference as reference


class ViewService(reference.ViewService):
    def on_view_ping(self, message, sender, ctx):
        if message.incarnation >= self.incarnations.get(sender, 0):
            self.incarnations[sender] = message.incarnation
            self.last_ping[sender] = ctx.now()
            if sender == self.view.primary:
                self.acked = max(self.acked, message.acked)
            self.update_view(sender, ctx)
        ctx.reply(message, self.view)
