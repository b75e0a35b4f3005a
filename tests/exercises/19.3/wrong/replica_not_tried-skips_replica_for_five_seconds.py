"""Break requirement 6: the only suitable replica returns just after a timeout."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.3/right/farthest_first_list_token.py",
    (
        """\
    async def find(self, request, ctx):
        while True:
            for replica in reversed(request.replicas):
""",
        """\
    def on_start(self, ctx):
        self.skip_until = {}

    async def find(self, request, ctx):
        while True:
            for replica in request.replicas:
                if ctx.now() < self.skip_until.get(replica, 0):
                    continue
""",
    ),
    (
        """\
                except TimeoutError:
""",
        """\
                except TimeoutError:
                    self.skip_until[replica] = ctx.now() + 5
""",
    ),
)
