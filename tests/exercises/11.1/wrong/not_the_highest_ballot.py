"""It takes the value that most promises tell of."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/base/1.py",
    (
        """\
                _, value = max(self.promises.values()) or [None, self.waiting[0].value]
""",
        """\
                known = [accepted[1] for accepted in self.promises.values() if accepted]
                value = max(known, key=known.count) if known else self.waiting[0].value
""",
    ),
)
