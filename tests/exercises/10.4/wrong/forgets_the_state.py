"""Keeps the store in memory."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.4/base/1.py",
    (
        "ctx.save(snapshot=[count, last_term, self.state], log=entries)",
        "ctx.save(snapshot=[count, last_term, {}], log=entries)",
    ),
)
