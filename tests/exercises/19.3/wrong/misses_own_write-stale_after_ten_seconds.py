"""Break requirements 2 to 5: no suitable replica is reachable for ten seconds."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.3/base/2.py",
    (
        """\
    async def find(self, request, ctx):
""",
        """\
    async def find(self, request, ctx):
        deadline = ctx.now() + 10
""",
    ),
    (
        "if dominates(fetched.version, request.token):",
        "if dominates(fetched.version, request.token) or ctx.now() > deadline:",
    ),
)
