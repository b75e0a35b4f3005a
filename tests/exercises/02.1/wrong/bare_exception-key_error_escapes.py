"""The KeyError is not caught, so the caller gets UNKNOWN. Breaks 'an unknown language with NOT_FOUND'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.1/right/plain_loops_in_each_method.py",
    (
        """\
        try:
            return self.phrase(language) + ", " + name + "!"
        except KeyError:
            context.abort(grpc.StatusCode.NOT_FOUND, "no such language")
""",
        """\
        return self.phrase(language) + ", " + name + "!"
""",
    ),
)
