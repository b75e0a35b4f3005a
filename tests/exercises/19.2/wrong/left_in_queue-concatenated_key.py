"""Breaks 5: post 11 of n1 and post 1 of n11 share a key in the queue."""

from labsupport import Node, message


@message
class Publish:
    text: str


@message
class Post:
    origin: str
    clock: dict
    text: str


@message
class Deliver:
    text: str


class CausalBroadcast(Node):
    def on_start(self, ctx):
        self.seen = dict.fromkeys([ctx.me, *ctx.peers], 0)
        self.queue = {}

    def on_publish(self, message, sender, ctx):
        self.seen[ctx.me] += 1
        ctx.send("app", Deliver(message.text))
        clock = dict(self.seen)
        for peer in ctx.peers:
            ctx.send(peer, Post(ctx.me, clock, message.text))

    def ready(self, post):
        others = [n <= self.seen[node] for node, n in post.clock.items() if node != post.origin]
        return post.clock[post.origin] == self.seen[post.origin] + 1 and all(others)

    def on_post(self, message, sender, ctx):
        if message.clock[sender] <= self.seen[sender]:
            return
        self.queue[f"{sender}{message.clock[sender]}"] = message
        while keys := [key for key, post in self.queue.items() if self.ready(post)]:
            post = self.queue.pop(keys[0])
            self.seen[post.origin] += 1
            ctx.send("app", Deliver(post.text))
