"""Answers are kept by their number, so that the second asker gets the first one's."""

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
        if message.number not in self.answers:
            self.answers[message.number] = EchoOk(message.number, message.payload, message.trace_id)
        ctx.reply(message, self.answers[message.number])
