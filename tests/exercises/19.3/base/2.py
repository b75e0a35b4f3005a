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


def encode(version):
    return [version[name] for name in sorted(version)]


def dominates(version, token):
    return all(have >= need for have, need in zip(encode(version), token or []))


class Gateway(Node):
    async def find(self, request, ctx):
        while True:
            for replica in request.replicas:
                try:
                    fetched = await ctx.rpc(replica, Fetch(request.topic), timeout_s=0.1)
                except TimeoutError:
                    continue
                if dominates(fetched.version, request.token):
                    return replica, fetched
            await ctx.sleep(0.2)

    async def on_list_comments(self, message, sender, ctx):
        _, fetched = await self.find(message, ctx)
        ctx.reply(message, CommentList(fetched.comments, encode(fetched.version)))

    async def on_add_comment(self, message, sender, ctx):
        while True:
            replica, fetched = await self.find(message, ctx)
            try:
                inserted = await ctx.rpc(replica, Insert(message.topic, message.comment), timeout_s=0.1)
            except TimeoutError:
                continue
            ctx.reply(message, CommentAdded(encode(inserted.version)))
            return
