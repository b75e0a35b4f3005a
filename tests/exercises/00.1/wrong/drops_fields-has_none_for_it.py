"""Its messages have no trace_id at all."""

from labsupport import Node, message


@message
class Echo:
    number: int
    payload: object


@message
class EchoOk:
    number: int
    payload: object


class Echoer(Node):
    def on_echo(self, message, sender, ctx):
        ctx.reply(message, EchoOk(message.number, message.payload))
