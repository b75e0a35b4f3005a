"""n2 takes a delayed Copy even when it has gone on alone: it replaces a message whose offset was promised."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/right/parallel_copies_fenced.py",
    ("ctx.save(logs=self.logs, asked=True)", "ctx.save(logs=self.logs)"),
    (
        """\
        if ctx.load("asked", False):  # a client was here: n1 is dead, and this is a straggler
            return
""",
        "",
    ),
    ("        ctx.save(asked=True)\n", ""),
)
