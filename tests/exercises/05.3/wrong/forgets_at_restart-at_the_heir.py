"""n2 saves what n1 copies to it, and not what clients send to it when n1 is dead."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/base/3.py",
    (
        """\
        log.append(message.msg)
        ctx.save(logs=self.logs)
""",
        """\
        log.append(message.msg)
        if ctx.me == "n1":
            ctx.save(logs=self.logs)
""",
    ),
)
