"""The primary answers alone when the backup has been silent for 20 seconds."""

from tests.lessons import replication_reference as reference


class StoreServer(reference.StoreServer):
    def on_timer(self, name, ctx):
        if not self.queue:
            self.idle_at = ctx.now()
        elif ctx.now() - self.idle_at > 20:
            self.finish_step(ctx)
        super().on_timer(name, ctx)
