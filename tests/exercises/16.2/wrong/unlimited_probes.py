"""Let every request through once the cooldown has ended."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.2/base/1.py",
    (
        """\
        if now < self.next_probe_at:
            return False
        self.next_probe_at = now + self.cooldown_s
        return True
""",
        """\
        return now >= self.next_probe_at
""",
    ),
)
