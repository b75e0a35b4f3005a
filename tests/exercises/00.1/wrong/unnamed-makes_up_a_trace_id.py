"""Makes up a trace_id if there is none."""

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
    def on_echo(self, message, sender, ctx):
        trace_id = message.trace_id or f"{sender}-{message.number}"
        ctx.reply(message, EchoOk(message.number, message.payload, trace_id))
