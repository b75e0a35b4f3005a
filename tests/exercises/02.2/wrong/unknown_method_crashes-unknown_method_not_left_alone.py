"""It does not expect None from the continuation and raises, so the caller does not get UNIMPLEMENTED. Breaks 'An
unknown method stays as it is'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.2/right/one_context_manager.py",
    (
        """\
        if handler is None:
            return None
""",
        "",
    ),
)
