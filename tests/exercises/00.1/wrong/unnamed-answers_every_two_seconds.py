"""Collects the questions, and answers them every two seconds."""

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
        self.inbox = []
        ctx.set_timer("answer", 2)

    def on_echo(self, message, sender, ctx):
        self.inbox.append(message)

    def on_timer(self, name, ctx):
        for question in self.inbox:
            ctx.reply(question, EchoOk(question.number, question.payload, question.trace_id))
        self.inbox.clear()
        ctx.set_timer("answer", 2)
