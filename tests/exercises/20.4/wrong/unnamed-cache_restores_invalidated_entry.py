"""Break requirement 2: a cache saves its fills but not its invalidations, and restarts."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.4/base/1.py",
    ("self.entries = {}", 'self.entries = ctx.load("entries", {})'),
    (
        """\
            self.entries[key] = (fill.value, start + fill.lease_s)
""",
        """\
            self.entries[key] = [fill.value, start + fill.lease_s]
            ctx.save(entries=self.entries)
""",
    ),
)
