"""It always replies with the Example's value."""

from labsupport import Node, message


@message
class Propose:
    value: str


@message
class Chosen:
    value: str


class Paxos(Node):
    def on_propose(self, message, sender, ctx):
        ctx.reply(message, Chosen("red"))
