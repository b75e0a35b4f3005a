"""The last question is answered when a timer goes off; the ones before it never are."""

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
    def on_echo(self, message, sender, ctx):
        self.question = message
        ctx.set_timer("answer", 0.005)

    def on_timer(self, name, ctx):
        question = self.question
        ctx.reply(question, EchoOk(question.number, question.payload, question.trace_id))
