"""The question is kept on the node while its answer is looked up."""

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
    async def on_echo(self, message, sender, ctx):
        self.question = message
        await ctx.sleep(0.005)
        question = self.question
        ctx.reply(message, EchoOk(question.number, question.payload, question.trace_id))
