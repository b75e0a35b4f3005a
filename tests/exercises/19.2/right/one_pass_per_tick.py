"""Make one pass over the queue every 40 ms, so that a long chain of posts drains slowly."""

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
        self.delivered = dict.fromkeys([ctx.me, *ctx.peers], 0)
        self.held = {}
        ctx.set_timer("poll", 0.04)

    def on_publish(self, message, sender, ctx):
        self.delivered[ctx.me] += 1
        ctx.send("app", Deliver(message.text))
        clock = dict(self.delivered)
        for peer in ctx.peers:
            ctx.send(peer, Post(ctx.me, clock, message.text))

    def on_post(self, message, sender, ctx):
        self.held[message.origin, message.clock[message.origin]] = message

    def on_timer(self, name, ctx):
        ctx.set_timer("poll", 0.04)
        self.deliver_ready(ctx)

    def deliver_ready(self, ctx):
        for origin in ctx.peers:
            post = self.held.get((origin, self.delivered[origin] + 1))
            if post is None:
                continue
            others = [node for node in post.clock if node != origin]
            if all(post.clock[node] <= self.delivered[node] for node in others):
                del self.held[origin, post.clock[origin]]
                self.delivered[origin] += 1
                ctx.send("app", Deliver(post.text))
