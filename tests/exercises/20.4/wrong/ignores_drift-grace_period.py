"""The grace period has no margin."""

from collections import Counter

from tests.lessons import replication_reference as reference
from tests.lessons.replication_reference import LEASE_S


class Origin(reference.Origin):
    def on_start(self, ctx):
        self.data = ctx.load("data", {})
        self.sessions = ctx.load("sessions", {})
        self.leases = {}
        self.writers = Counter()
        self.grace_ends = ctx.now() + LEASE_S


Cache = reference.Cache
