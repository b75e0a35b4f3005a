"""Uses the previous trace_id when a question has an empty one. Breaks "holds the same three fields"."""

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
        self.trace_id = ""

    def on_echo(self, message, sender, ctx):
        self.trace_id = message.trace_id or self.trace_id
        ctx.reply(message, EchoOk(message.number, message.payload, self.trace_id))
