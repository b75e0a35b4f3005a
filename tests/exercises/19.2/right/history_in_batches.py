"""Send the whole history, at most every 30 ms, so that no post is held back."""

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
class History:
    texts: list


class CausalBroadcast(Node):
    def on_start(self, ctx):
        self.log = []
        self.is_due = False

    def on_publish(self, message, sender, ctx):
        self.on_history(History([message.text]), ctx.me, ctx)
        if not self.is_due:
            self.is_due = True
            ctx.set_timer("flush", 0.03)

    def on_timer(self, name, ctx):
        self.is_due = False
        for peer in ctx.peers:
            ctx.send(peer, History(list(self.log)))

    def on_history(self, message, sender, ctx):
        for text in message.texts:
            if text not in self.log:
                self.log.append(text)
                ctx.send("app", Deliver(text))
