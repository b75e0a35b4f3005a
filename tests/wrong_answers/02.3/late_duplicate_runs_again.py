"""Takes every number but the last one for a new deposit."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/02.3/1.py",
    (
        """\
            if request.number < number:
                context.abort(StatusCode.FAILED_PRECONDITION, "an old copy")
            if request.number > number:
""",
        """\
            if request.number != number:
""",
    ),
)
