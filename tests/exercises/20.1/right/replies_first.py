"""A ping is answered before it changes the view, and the timeout is the longest allowed."""

from tests.lessons import replication_reference as reference


class ViewService(reference.ViewService):
    def on_view_ping(self, message, sender, ctx):
        ctx.reply(message, self.view)
        if message.incarnation >= self.incarnations.get(sender, 0):
            self.incarnations[sender] = message.incarnation
            self.last_ping[sender] = ctx.now()
            if sender == self.view.primary and self.holds_role(sender, ctx):
                self.acked = max(self.acked, message.acked)
            self.update_view(sender, ctx)

    def is_alive(self, server, ctx):
        return ctx.now() - self.last_ping[server] <= 0.6
