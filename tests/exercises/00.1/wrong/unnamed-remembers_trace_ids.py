"""Takes a trace_id that it knows for a question that it knows; two may be empty."""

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
        self.answers = {}

    def on_echo(self, message, sender, ctx):
        if message.trace_id not in self.answers:
            self.answers[message.trace_id] = EchoOk(message.number, message.payload, message.trace_id)
        ctx.reply(message, self.answers[message.trace_id])
