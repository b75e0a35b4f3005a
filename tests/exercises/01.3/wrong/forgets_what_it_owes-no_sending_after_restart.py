"""Loads its values after a crash but does not go on sending them. Breaks "when all is well again, what is missing
comes within 3 s"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.3/right/remembers_who_has_what.py",
    (
        """\
        self.has = collections.defaultdict(set)
        self.spread(ctx)
""",
        """\
        self.has = collections.defaultdict(set)
""",
    ),
)
