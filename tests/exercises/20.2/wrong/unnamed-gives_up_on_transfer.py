"""The primary acknowledges a view after 200 attempts at its state transfer."""

from tests.lessons import replication_reference as reference


class StoreServer(reference.StoreServer):
    def reset(self):
        super().reset()
        self.ticks = 0

    def on_timer(self, name, ctx):
        self.ticks += 1
        if self.ticks > 200:
            self.acked = self.view.number
        super().on_timer(name, ctx)
