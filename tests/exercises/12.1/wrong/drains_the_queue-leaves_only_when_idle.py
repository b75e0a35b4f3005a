"""Looks at the flag only when nothing came, so it works off the whole queue first. Breaks 'After SIGTERM finish the
job that you are at, cancel or close, return'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.1/right/script_and_generator.py",
    (
        """\
        if leaving.is_set():
            break
        if method is None:
""",
        """\
        if method is None:
            if leaving.is_set():
                break
""",
    ),
)
