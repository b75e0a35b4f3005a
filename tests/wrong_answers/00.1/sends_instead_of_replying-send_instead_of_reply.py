"""Sends a new message, which does not say which question it answers. Breaks "reply to each Echo"."""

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
        ctx.send(sender, EchoOk(message.number, message.payload, message.trace_id))
