"""An async handler that pauses for 50 ms and then replies."""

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
        await ctx.sleep(0.05)
        ctx.reply(message, EchoOk(message.number, message.payload, message.trace_id))
