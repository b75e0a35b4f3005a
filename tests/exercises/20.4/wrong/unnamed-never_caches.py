"""The origin grants no usable lease."""

from tests.lessons import replication_reference as reference
from tests.lessons.replication_reference import Fill


class Origin(reference.Origin):
    def on_fetch(self, message, sender, ctx):
        lease_s = 0.0
        if not self.writers[message.key]:
            self.leases.setdefault(message.key, {})[sender] = ctx.now() + self.HONOR_S
        ctx.reply(message, Fill(self.data.get(message.key, ""), lease_s))


Cache = reference.Cache
