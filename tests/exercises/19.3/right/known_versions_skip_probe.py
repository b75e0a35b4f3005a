"""Insert without a probe when a replica's last known version is recent enough."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.3/right/farthest_first_list_token.py",
    (
        "    async def find(self, request, ctx):",
        """\
    def on_start(self, ctx):
        self.known = {}

    async def find(self, request, ctx):""",
    ),
    (
        "                if dominates(fetched.version, request.token):",
        """\
                self.known[replica] = fetched.version
                if dominates(fetched.version, request.token):""",
    ),
    (
        "            replica, fetched = await self.find(message, ctx)",
        """\
            suitable = [name for name, version in self.known.items() if dominates(version, message.token)]
            if suitable:
                replica = suitable[0]
            else:
                replica, _ = await self.find(message, ctx)""",
    ),
    (
        """\
                continue
            ctx.reply(message, CommentAdded(encode(inserted.version)))""",
        """\
                self.known.pop(replica, None)
                continue
            ctx.reply(message, CommentAdded(encode(inserted.version)))""",
    ),
)
