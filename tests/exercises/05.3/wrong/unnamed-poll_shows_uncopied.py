"""n1 shows records that n2 does not have yet: after its death n2 gives their offsets to other messages."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/right/parallel_copies_fenced.py",
    (
        """\
            if ctx.me == "n1":
                records = records[: self.safe.get(key, 0)]
""",
        "",
    ),
)
