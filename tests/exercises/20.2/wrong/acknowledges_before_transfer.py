"""Each ping acknowledges the latest view."""

from labsupport.lessons.l20_replication.contract import ViewPing
from tests.lessons import replication_reference as reference


class StoreServer(reference.StoreServer):
    def on_timer(self, name, ctx):
        ctx.send("views", ViewPing(self.incarnation, self.view.number))
        self.replicate(ctx)
        ctx.set_timer("tick", 0.1)
