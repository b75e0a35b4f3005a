"""Takes a DEADLINE_EXCEEDED of the depot for a passing fault."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.4/right/sliced_sleep.py",
    (
        """\
                if error.code() != grpc.StatusCode.UNAVAILABLE:
                    context.abort(error.code(), error.details())
            wait = min(self.random() * longest, left())
            while wait > 0:
                self.sleep(min(wait, 0.1))
                wait -= 0.1
                left()
""",
        """\
                if error.code() not in (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED):
                    context.abort(error.code(), error.details())
            self.sleep(min(self.random() * longest, left()))
""",
    ),
)
