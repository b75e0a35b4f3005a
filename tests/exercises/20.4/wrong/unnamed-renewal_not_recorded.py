"""A second lease keeps the expiry time of the first."""

from tests.lessons import replication_reference as reference
from tests.lessons.replication_reference import LEASE_S, Fill


class Origin(reference.Origin):
    def on_fetch(self, message, sender, ctx):
        lease_s = 0.0
        if not self.writers[message.key]:
            lease_s = LEASE_S
            self.leases.setdefault(message.key, {}).setdefault(sender, ctx.now() + self.HONOR_S)
        ctx.reply(message, Fill(self.data.get(message.key, ""), lease_s))


Cache = reference.Cache
