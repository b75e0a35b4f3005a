"""It takes the value of the first promise that tells of one."""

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
                value = known[0] if known else self.waiting[0].value
""",
    ),
)
