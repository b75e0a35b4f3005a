"""Drops numbers that it has seen, though both askers count from 1. Breaks "reply to each Echo"."""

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
        if message.number in self.seen:
            return
        self.seen.add(message.number)
        ctx.reply(message, EchoOk(message.number, message.payload, message.trace_id))
