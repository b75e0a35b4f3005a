"""Breaks "an offset stands for one message for ever": n2 puts a copy at its offset whatever is there; a copy of
the dead n1 that was under way for long replaces a message that n2 has answered with a yes."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/base/4.py",
    (
        """\
        if offset == len(log):
            log.append(msg)
            ctx.save(logs=self.logs)
        if offset < len(log):
""",
        """\
        if offset <= len(log):
            log[offset : offset + 1] = [msg]
            ctx.save(logs=self.logs)
""",
    ),
)
