"""Deep-copies the three fields by name into a dictionary, and builds the reply from it."""

import copy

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
        fields = {name: copy.deepcopy(getattr(message, name)) for name in ("trace_id", "payload", "number")}
        ctx.reply(message, EchoOk(**fields))
