"""A restart clears the record that leases may exist."""

from tests.lessons import replication_reference as reference


class Origin(reference.Origin):
    def on_start(self, ctx):
        super().on_start(ctx)
        if not ctx.load("has_leases", False):
            self.grace_ends = ctx.now()
        ctx.save(has_leases=False)

    def on_fetch(self, message, sender, ctx):
        ctx.save(has_leases=True)
        super().on_fetch(message, sender, ctx)


Cache = reference.Cache
