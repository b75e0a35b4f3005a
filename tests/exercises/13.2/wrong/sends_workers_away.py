from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/13.2/base/2.py",
    (
        """\
        if self.counts is not None:
            ctx.send(sender, Leave())
""",
        "",
    ),
    (
        """\
                break
""",
        """\
                break
        else:
            ctx.send(sender, Leave())
""",
    ),
)
