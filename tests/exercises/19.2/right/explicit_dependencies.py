"""Each post names its direct predecessors, and is relayed by every node.

This answer is model-written, with knowledge of the check.
"""

from labsupport import Node, message


@message
class Publish:
    text: str


@message
class Post:
    origin: str
    clock: dict  # This maps each node's name to a number of posts.
    text: str


@message
class Deliver:
    text: str


@message
class Linked:
    text: str
    parents: list


class CausalBroadcast(Node):
    def on_start(self, ctx):
        self.done = set()
        self.heads = []
        self.waiting = {}

    def on_publish(self, message, sender, ctx):
        self.on_linked(Linked(message.text, list(self.heads)), ctx.me, ctx)

    def on_linked(self, message, sender, ctx):
        if message.text in self.done or message.text in self.waiting:
            return
        for peer in ctx.peers:
            ctx.send(peer, message)
        self.waiting[message.text] = message.parents
        while ready := [text for text, parents in self.waiting.items() if self.done.issuperset(parents)]:
            parents = self.waiting.pop(ready[0])
            self.heads = [head for head in self.heads if head not in parents] + ready[:1]
            self.done.add(ready[0])
            ctx.send("app", Deliver(ready[0]))
