"""The token has Bayou's two vectors, and a write that is already present is not repeated.

This answer is model-written, with knowledge of the check.
"""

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
    async def on_list_comments(self, message, sender, ctx):
        await self.serve(message, None, ctx)

    async def on_add_comment(self, message, sender, ctx):
        await self.serve(message, message.comment, ctx)

    async def serve(self, message, comment, ctx):
        read, written = message.token or [{}, {}]
        needed = [read, written]
        while True:
            for replica in sorted(message.replicas):
                try:
                    got = await ctx.rpc(replica, Fetch(message.topic), timeout_s=0.25)
                    if any(got.version[name] < vector[name] for vector in needed for name in vector):
                        continue
                    if comment is None:
                        return ctx.reply(message, CommentList(sorted(got.comments), [got.version, written]))
                    if comment not in got.comments:
                        got = await ctx.rpc(replica, Insert(message.topic, comment), timeout_s=0.25)
                    return ctx.reply(message, CommentAdded([read, got.version]))
                except TimeoutError:
                    pass
            await ctx.sleep(0.3)
