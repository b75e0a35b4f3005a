"""Replies at once with the three fields in order."""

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
        ctx.reply(message, EchoOk(message.number, message.payload, message.trace_id))
