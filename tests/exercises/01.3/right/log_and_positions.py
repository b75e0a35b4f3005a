"""An ordered log of values, and for each neighbour the position up to which it has it."""

from labsupport import Node, message


@message
class Topology:
    topology: dict  # the neighbours of each node


@message
class TopologyOk:
    pass


@message
class Broadcast:
    message: int


@message
class BroadcastOk:
    pass


@message
class Read:
    pass


@message
class ReadOk:
    messages: list


@message
class Entries:
    begin: int
    values: list


@message
class Received:
    end: int


class Broadcaster(Node):
    def on_start(self, ctx):
        self.log = ctx.load("log", [])
        self.position = {}  # how much of my log each neighbour has
        self.busy = set()  # the neighbours that a postman is on the way to
        for peer in ctx.load("neighbours", []):
            self.position[peer] = 0
        self.send_postmen(ctx)

    def on_topology(self, message, sender, ctx):
        for peer in message.topology[ctx.me]:
            self.position.setdefault(peer, 0)
        ctx.save(neighbours=list(self.position))
        ctx.reply(message, TopologyOk())
        self.send_postmen(ctx)

    def on_broadcast(self, message, sender, ctx):
        self.append([message.message], ctx)
        ctx.reply(message, BroadcastOk())

    def on_entries(self, message, sender, ctx):
        self.append(message.values, ctx)
        ctx.reply(message, Received(message.begin + len(message.values)))

    def on_read(self, message, sender, ctx):
        ctx.reply(message, ReadOk(self.log))

    def append(self, values, ctx):
        news = [value for value in values if value not in self.log]
        if news:
            self.log = self.log + news
            ctx.save(log=self.log)
            self.send_postmen(ctx)

    def send_postmen(self, ctx):
        for peer in self.position:
            if peer not in self.busy and self.position[peer] < len(self.log):
                self.busy.add(peer)
                ctx.spawn(self.postman(peer, ctx))

    async def postman(self, peer, ctx):
        while self.position[peer] < len(self.log):
            begin = self.position[peer]
            try:
                answer = await ctx.rpc(peer, Entries(begin, self.log[begin:]), timeout_s=0.5)
                self.position[peer] = max(begin, answer.end)
            except TimeoutError:
                pass
        self.busy.remove(peer)
