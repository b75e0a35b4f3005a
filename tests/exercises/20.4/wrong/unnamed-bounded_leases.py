"""The origin remembers the leases of 32 keys."""

from tests.lessons import replication_reference as reference


class Origin(reference.Origin):
    def on_fetch(self, message, sender, ctx):
        super().on_fetch(message, sender, ctx)
        if len(self.leases) > 32:
            del self.leases[next(iter(self.leases))]


Cache = reference.Cache
