"""Name the direct predecessors of a post by their texts."""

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
        self.heads = set()
        self.held = {}

    def on_publish(self, message, sender, ctx):
        post = Linked(message.text, sorted(self.heads))
        for peer in ctx.peers:
            ctx.send(peer, post)
        self.on_linked(post, ctx.me, ctx)

    def on_linked(self, message, sender, ctx):
        if message.text not in self.done:
            self.held[message.text] = set(message.parents)
        while ready := [text for text, parents in self.held.items() if parents <= self.done]:
            for text in ready:
                parents = self.held.pop(text)
                self.heads = (self.heads - parents) | {text}
                self.done.add(text)
                ctx.send("app", Deliver(text))
