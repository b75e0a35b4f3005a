"""Breaks 6: after a lost insert, demands the version of the replica that has vanished."""

from labsupport import Node, message
from labsupport.lessons.l19_time.comments import Fetch, Insert


@message
class ListComments:
    topic: str
    token: object
    replicas: list


@message
class CommentList:
    comments: list
    token: object


@message
class AddComment:
    topic: str
    comment: str
    token: object
    replicas: list


@message
class CommentAdded:
    token: object


class Gateway(Node):
    async def serve(self, message, ctx, insert=None):
        token = message.token or {}
        while True:
            for replica in message.replicas:
                try:
                    got = await ctx.rpc(replica, Fetch(message.topic), timeout_s=0.1)
                    if all(got.version[name] >= n for name, n in token.items()):
                        if insert:
                            token = got.version
                            got = await ctx.rpc(replica, insert, timeout_s=0.1)
                        return got
                except TimeoutError:
                    pass
            await ctx.sleep(0.1)

    async def on_list_comments(self, message, sender, ctx):
        got = await self.serve(message, ctx)
        ctx.reply(message, CommentList(got.comments, got.version))

    async def on_add_comment(self, message, sender, ctx):
        got = await self.serve(message, ctx, Insert(message.topic, message.comment))
        ctx.reply(message, CommentAdded(got.version))
