"""A replica tests the truth of a value to skip the write-back of an unwritten key, so it also skips 0 and ""."""

from labsupport import Node, message


@message
class Read:
    key: str = ""


@message
class ReadOk:
    value: object


@message
class Write:
    key: str
    value: object


@message
class WriteOk:
    pass


class QuorumNode(Node):
    async def call_majority(self, request, ctx):
        """Send a request to all nodes, and return the responses once a majority has replied."""
        nodes = [ctx.me, *ctx.peers]
        majority = len(nodes) // 2 + 1
        responses = []
        for node in nodes:
            ctx.spawn(self.call_with_retries(node, request, responses, ctx))
        while len(responses) < majority:
            await ctx.sleep(0.005)
        return list(responses)

    async def call_with_retries(self, node, request, responses, ctx):
        for _ in range(30):
            try:
                response = await ctx.rpc(node, request, timeout_s=0.1)
            except TimeoutError:
                continue  # A message was lost, or the node is down.
            responses.append(response)
            return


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
        self.entries = ctx.load("entries", {})

    def entry(self, key):
        return self.entries.get(key, [[0, 0], None])

    def on_query(self, message, sender, ctx):
        version, value = self.entry(message.key)
        ctx.reply(message, QueryOk(version, value))

    def on_store(self, message, sender, ctx):
        current_version, _ = self.entry(message.key)
        if message.value and message.version > current_version:
            self.entries[message.key] = [message.version, message.value]
            ctx.save(entries=self.entries)
        ctx.reply(message, StoreOk())

    async def query_newest(self, key, ctx):
        responses = await self.call_majority(Query(key), ctx)
        return max(responses, key=lambda response: response.version)

    async def on_read(self, message, sender, ctx):
        newest = await self.query_newest(message.key, ctx)
        # Without this write-back, a later read could return an older value.
        await self.call_majority(Store(message.key, newest.version, newest.value), ctx)
        ctx.reply(message, ReadOk(newest.value))

    async def on_write(self, message, sender, ctx):
        newest = await self.query_newest(message.key, ctx)
        # The random number orders concurrent writes that chose the same counter.
        version = [newest.version[0] + 1, ctx.random.random()]
        await self.call_majority(Store(message.key, version, message.value), ctx)
        ctx.reply(message, WriteOk())
