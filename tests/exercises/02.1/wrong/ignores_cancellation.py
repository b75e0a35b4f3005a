"""Works on after its caller has gone."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.1/base/1.py",
    (
        """\
            if not context.is_active():
                return
""",
        "",
    ),
)
