"""A number that has been answered is not answered again, whoever asks."""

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
        if message.number not in self.seen:
            self.seen.add(message.number)
            ctx.reply(message, EchoOk(message.number, message.payload, message.trace_id))
