"""The answers get numbers of their own."""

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
        self.answered = 100

    def on_echo(self, message, sender, ctx):
        self.answered += 1
        ctx.reply(message, EchoOk(self.answered, message.payload, message.trace_id))
