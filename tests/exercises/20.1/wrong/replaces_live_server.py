"""Two lost pings count as a failure."""

from tests.lessons import replication_reference as reference


class ViewService(reference.ViewService):
    def is_alive(self, server, ctx):
        return ctx.now() - self.last_ping[server] <= 0.2
