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
    async def find(self, message, ctx):
        token = message.token or {}
        while True:
            for replica in message.replicas:
                try:
                    fetched = await ctx.rpc(replica, Fetch(message.topic), timeout_s=0.1)
                except TimeoutError:
                    continue
                if all(fetched.version[name] >= count for name, count in token.items()):
                    return replica, fetched
            await ctx.sleep(0.1)

    async def on_list_comments(self, message, sender, ctx):
        _, fetched = await self.find(message, ctx)
        ctx.reply(message, CommentList(fetched.comments, fetched.version))

    async def on_add_comment(self, message, sender, ctx):
        while True:
            replica, fetched = await self.find(message, ctx)
            try:
                inserted = await ctx.rpc(replica, Insert(message.topic, message.comment), timeout_s=0.1)
            except TimeoutError:
                continue
            ctx.reply(message, CommentAdded(inserted.version))
            return
