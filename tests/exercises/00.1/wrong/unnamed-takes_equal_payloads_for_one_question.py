"""Takes an equal payload from the same node for a duplicate, though its number is another."""

from labsupport import Node, message


@message
class Echo:
    number: int
    payload: object
    trace_id: str = ""


@message
class EchoOk:
    number: int
    payload: object
    trace_id: str = ""


class Echoer(Node):
    def on_start(self, ctx):
        self.seen = []

    def on_echo(self, message, sender, ctx):
        if (sender, message.payload) in self.seen:
            return
        self.seen.append((sender, message.payload))
        ctx.reply(message, EchoOk(message.number, message.payload, message.trace_id))
