"""Guards the offsets on n1 and lets n2 take over what it is told. Breaks "a commit that comes late does not move an
offset back": n1 passes the late one on as it is, and after its death n2 answers with it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/base/2.py",
    (
        """\
            self.committed[key] = max(offset, self.committed.get(key, 0))
""",
        """\
            if ctx.me == "n2" or offset > self.committed.get(key, 0):
                self.committed[key] = offset
""",
    ),
)
