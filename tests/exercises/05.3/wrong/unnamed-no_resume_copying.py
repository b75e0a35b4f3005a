"""After a restart n1 does not copy the records that were under way: the mark is stuck, and that key's sends hang."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/right/parallel_copies_fenced.py",
    (
        """\
        if ctx.me == "n1":
            for key, records in self.logs.items():
                for record in records[self.safe.get(key, 0) :]:
                    ctx.spawn(self.replicate(key, record, ctx))
""",
        "",
    ),
)
