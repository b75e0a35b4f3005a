"""The code that several wrong answers to 19.3 share. Each adds its own mistake with `edited_answer`."""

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
    """Serve each request from a replica that has everything which its session has seen."""

    async def on_list_comments(self, message, sender, ctx):
        _, fetched = await self.find_replica(message, ctx)
        ctx.reply(message, CommentList(fetched.comments, fetched.version))

    async def on_add_comment(self, message, sender, ctx):
        insert = Insert(message.topic, message.comment)
        while True:
            replica, _ = await self.find_replica(message, ctx)
            try:
                inserted = await ctx.rpc(replica, insert, timeout_s=0.1)
            except TimeoutError:
                continue
            ctx.reply(message, CommentAdded(inserted.version))
            return

    async def find_replica(self, request, ctx):
        """Wait for a replica whose version dominates the token, and return it with its response."""
        needed = request.token or {}
        while True:
            for replica in request.replicas:
                try:
                    fetched = await ctx.rpc(replica, Fetch(request.topic), timeout_s=0.1)
                except TimeoutError:
                    continue
                if all(fetched.version[origin] >= count for origin, count in needed.items()):
                    return replica, fetched
            await ctx.sleep(0.2)
