"""Collects questions, and answers all of them a tenth of a second after the first came."""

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
        self.waiting = []

    def on_echo(self, message, sender, ctx):
        if not self.waiting:
            ctx.set_timer("answer", 0.1)
        self.waiting.append(message)

    def on_timer(self, name, ctx):
        while self.waiting:
            message = self.waiting.pop(0)
            ctx.reply(message, EchoOk(message.number, message.payload, message.trace_id))
