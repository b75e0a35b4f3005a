"""Takes a payload of null for a broken question and ignores it. Breaks "a payload may be any value that JSON can
say"."""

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
        if message.payload is None:
            return
        ctx.reply(message, EchoOk(message.number, message.payload, message.trace_id))
