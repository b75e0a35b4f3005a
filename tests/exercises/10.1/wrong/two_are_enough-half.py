"""Takes half of the nodes for a majority."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.1/base/1.py",
    (
        "if len(self.votes) > (len(ctx.peers) + 1) / 2:",
        "if len(self.votes) >= (len(ctx.peers) + 1) / 2:",
    ),
)
