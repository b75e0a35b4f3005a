"""Replies with an Echo. Breaks "with an EchoOk"."""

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
        ctx.reply(message, Echo(message.number, message.payload, message.trace_id))
