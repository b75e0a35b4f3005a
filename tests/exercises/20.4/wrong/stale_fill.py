"""A fill is stored despite an invalidation."""

from tests.lessons import replication_reference as reference
from tests.lessons.replication_reference import Invalidated

Origin = reference.Origin


class Cache(reference.Cache):
    def on_invalidate(self, message, sender, ctx):
        self.entries.pop(message.key, None)
        ctx.reply(message, Invalidated(message.key))
