"""Whatever has another number than the last counts as new, so a late copy takes effect again. Breaks 'Copies of
older ones end with an error'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/right/one_lock_and_a_dict.py",
    (
        """\
            if request.number < number:
                context.abort(grpc.StatusCode.ALREADY_EXISTS, "a copy of an older deposit")
            if request.number > number:
""",
        """\
            if request.number != number:
""",
    ),
)
