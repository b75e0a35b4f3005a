"""The question is kept on the node for a moment, and the handler of each answers the last one."""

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
        await ctx.sleep(0.1)
        ctx.reply(self.question, EchoOk(self.question.number, self.question.payload, self.question.trace_id))
