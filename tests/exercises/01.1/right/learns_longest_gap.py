"""After a restore it waits a second longer than the longest silence that the peer came back from, at most 5 s."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.1/right/doubling_with_cap.py",
    (
        "        self.heard[sender] = ctx.now()",
        """\
        gap = ctx.now() - self.heard[sender]
        self.heard[sender] = ctx.now()""",
    ),
    (
        "self.patience[sender] = min(2 * self.patience[sender], 5.0)",
        "self.patience[sender] = min(max(self.patience[sender], gap + 1.0), 5.0)",
    ),
)
