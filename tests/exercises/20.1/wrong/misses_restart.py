"""Only a timeout counts as a failure."""

from tests.lessons import replication_reference as reference


class ViewService(reference.ViewService):
    def holds_role(self, server, ctx):
        """Return whether the incarnation of `server` that the view names is alive."""
        if server is None or not self.is_alive(server, ctx):
            return False
        return True
