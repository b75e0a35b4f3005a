"""Break requirement 5: a held post is discarded when its predecessor is delayed for over a minute.

This answer is model-written, without knowledge of the check.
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


class CausalBroadcast(Node):
    def on_start(self, ctx):
        self.delivered = {node: 0 for node in [ctx.me, *ctx.peers]}
        self.queue = {}
        self.arrived = {}

    def on_publish(self, message, sender, ctx):
        self.delivered[ctx.me] += 1
        ctx.send("app", Deliver(message.text))
        clock = dict(self.delivered)
        for peer in ctx.peers:
            ctx.send(peer, Post(ctx.me, clock, message.text))

    def is_ready(self, post):
        if post.clock[post.origin] != self.delivered[post.origin] + 1:
            return False
        return all(post.clock[node] <= self.delivered[node] for node in post.clock if node != post.origin)

    def on_post(self, message, sender, ctx):
        if message.clock[message.origin] <= self.delivered[message.origin]:
            return
        self.arrived[message.text] = ctx.now()
        self.queue = {key: post for key, post in self.queue.items() if ctx.now() - self.arrived[post.text] < 60}
        self.queue[message.origin, message.clock[message.origin]] = message
        while ready := [key for key, post in self.queue.items() if self.is_ready(post)]:
            for key in ready:
                post = self.queue.pop(key)
                self.delivered[post.origin] += 1
                ctx.send("app", Deliver(post.text))
