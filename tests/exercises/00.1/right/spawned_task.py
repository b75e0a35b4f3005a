"""Spawns a task for each question, and the task replies."""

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
        ctx.spawn(self.answer(message, ctx))

    async def answer(self, message, ctx):
        ctx.reply(message, EchoOk(message.number, message.payload, message.trace_id))
