"""Takes every number but the last one for a new deposit."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/base/1.py",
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
