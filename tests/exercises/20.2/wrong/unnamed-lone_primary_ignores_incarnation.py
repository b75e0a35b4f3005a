"""Break requirement 6: a restarted server receives an old view in which it was alone, and
serves an empty store.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.2/base/1.py",
    (
        "return role == ctx.me and self.view.incarnations[role] == self.incarnation",
        "return role == ctx.me and (self.view.backup is None or self.view.incarnations[role] == self.incarnation)",
    ),
)
