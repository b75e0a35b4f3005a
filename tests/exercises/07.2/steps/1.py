@message
class Query:
    key: str


@message
class QueryOk:
    version: list
    value: object


@message
class Store:
    key: str
    version: list
    value: object


@message
class StoreOk:
    pass


class Register(QuorumNode):
    """A replica that also coordinates the reads and writes that clients send to it."""

    def on_start(self, ctx):
        self.entries = {}

    def entry(self, key):
        """Return this replica's [version, value] for a key."""
        return self.entries.get(key, [[0, 0], None])

    def on_query(self, message, sender, ctx):
        version, value = self.entry(message.key)
        ctx.reply(message, QueryOk(version, value))

    async def query_newest(self, key, ctx):
        """Query a majority, and return the QueryOk with the highest version."""
        responses = await self.call_majority(Query(key), ctx)
        return max(responses, key=lambda response: response.version)

    async def on_write(self, message, sender, ctx):
        # This version is enough for stage 1, in which a key is written only once.
        version = [1, 0]
        await self.call_majority(Store(message.key, version, message.value), ctx)
        ctx.reply(message, WriteOk())

    def on_store(self, message, sender, ctx):
        self.entries[message.key] = [message.version, message.value]
        ctx.reply(message, StoreOk())

    async def on_read(self, message, sender, ctx):
        newest = await self.query_newest(message.key, ctx)
        ctx.reply(message, ReadOk(newest.value))
