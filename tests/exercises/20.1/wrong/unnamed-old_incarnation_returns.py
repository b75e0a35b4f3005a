"""A late ping makes an old incarnation current."""

from tests.lessons import replication_reference as reference


class ViewService(reference.ViewService):
    def on_view_ping(self, message, sender, ctx):
        if message.incarnation:
            self.incarnations[sender] = message.incarnation
            self.last_ping[sender] = ctx.now()
            if sender == self.view.primary and self.holds_role(sender, ctx):
                self.acked = max(self.acked, message.acked)
            self.update_view(sender, ctx)
        ctx.reply(message, self.view)
