"""Numbers the answers with one counter of its own. Breaks "holds the same three fields"."""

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
        self.count = 0

    def on_echo(self, message, sender, ctx):
        self.count += 1
        ctx.reply(message, EchoOk(self.count, message.payload, message.trace_id))
