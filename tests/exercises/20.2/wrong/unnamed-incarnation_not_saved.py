"""Every start has the incarnation 1."""

from labsupport.lessons.l20_replication.contract import View
from tests.lessons import replication_reference as reference


class StoreServer(reference.StoreServer):
    def on_start(self, ctx):
        self.incarnation = ctx.load("incarnation", 0) + 1
        self.view = View(0, None, None, {})
        self.acked = 0
        self.data = {}
        self.sessions = {}
        self.reset()
        ctx.set_timer("tick", 0.0)
