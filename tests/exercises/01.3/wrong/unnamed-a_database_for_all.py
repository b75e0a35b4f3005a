"""An object that all nodes write to stands for a database; each node has its own."""

from labsupport import Node, message


@message
class Topology:
    topology: dict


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
class Gossip:
    values: list


@message
class GossipOk:
    values: list


class Database:
    def __init__(self):
        self.values = []

    def add(self, value):
        if value not in self.values:
            self.values.append(value)


DATABASE = Database()


class Broadcaster(Node):
    def on_topology(self, message, sender, ctx):
        ctx.reply(message, TopologyOk())

    def on_broadcast(self, message, sender, ctx):
        DATABASE.add(message.message)
        ctx.reply(message, BroadcastOk())

    def on_read(self, message, sender, ctx):
        ctx.reply(message, ReadOk(DATABASE.values))
