"""The transfer has only the data."""

from dataclasses import asdict

from tests.lessons import replication_reference as reference
from tests.lessons.replication_reference import Forward, Transfer


class StoreServer(reference.StoreServer):
    def replicate(self, ctx):
        view = self.view
        if view.primary != ctx.me or (self.index > 0 and (not self.queue)):
            return
        if view.backup is None:
            self.finish_step(ctx)
        elif self.index == 0:
            ctx.send(view.backup, Transfer(view.number, self.data, {}))
        else:
            ctx.send(view.backup, Forward(view.number, self.index, asdict(self.queue[0])))
