"""There is no grace period."""

from collections import Counter

from tests.lessons import replication_reference as reference


class Origin(reference.Origin):
    def on_start(self, ctx):
        self.data = ctx.load("data", {})
        self.sessions = ctx.load("sessions", {})
        self.leases = {}
        self.writers = Counter()
        self.grace_ends = ctx.now()


Cache = reference.Cache
