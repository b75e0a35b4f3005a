"""Caches answers by number alone, so one asker gets the payload of the other. Breaks "the answers to its own
questions"."""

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
        answer = self.answers.setdefault(message.number, EchoOk(message.number, message.payload, message.trace_id))
        ctx.reply(message, answer)
