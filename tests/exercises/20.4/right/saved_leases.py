"""The origin saves its leases instead of waiting after a start."""

from collections import Counter

from tests.lessons import replication_reference as reference
from tests.lessons.replication_reference import LEASE_S, Fill


class Origin(reference.Origin):
    def on_start(self, ctx):
        self.data = ctx.load("data", {})
        self.sessions = ctx.load("sessions", {})
        self.leases = ctx.load("leases", {})
        self.writers = Counter()
        self.grace_ends = ctx.now()

    def on_fetch(self, message, sender, ctx):
        lease_s = 0.0
        if not self.writers[message.key]:
            lease_s = LEASE_S
            self.leases.setdefault(message.key, {})[sender] = ctx.now() + self.HONOR_S
            ctx.save(leases=self.leases)
        ctx.reply(message, Fill(self.data.get(message.key, ""), lease_s))


Cache = reference.Cache
