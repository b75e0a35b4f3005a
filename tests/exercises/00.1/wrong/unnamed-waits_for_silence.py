"""Questions are collected until 0.8 s have passed without one: while they come, nobody is answered."""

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
        self.waiting.append(message)
        ctx.set_timer("answer", 0.8)

    def on_timer(self, name, ctx):
        while self.waiting:
            question = self.waiting.pop(0)
            ctx.reply(question, EchoOk(question.number, question.payload, question.trace_id))
