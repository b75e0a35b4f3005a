"""Works on after its caller has gone."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/02.1/1.py",
    (
        """\
            if not context.is_active():
                return
""",
        "",
    ),
)
