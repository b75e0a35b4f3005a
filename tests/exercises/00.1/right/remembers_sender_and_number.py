"""Answers each pair of sender and number once, which is needless here but harmless."""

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
        self.seen = set()

    def on_echo(self, message, sender, ctx):
        if (sender, message.number) in self.seen:
            return
        self.seen.add((sender, message.number))
        ctx.reply(message, EchoOk(message.number, message.payload, message.trace_id))
