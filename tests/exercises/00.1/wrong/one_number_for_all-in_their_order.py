"""Questions are answered in the order of their numbers, with one count for all who ask."""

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
        self.next, self.early = 1, {}

    def on_echo(self, message, sender, ctx):
        self.early[message.number] = message
        while self.next in self.early:
            question = self.early.pop(self.next)
            ctx.reply(question, EchoOk(question.number, question.payload, question.trace_id))
            self.next += 1
