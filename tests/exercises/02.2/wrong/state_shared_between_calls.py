"""Keeps the name of the method on the interceptor, of which there is one for all calls."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.2/base/1.py",
    (
        """\
        handler = continuation(call)
""",
        """\
        handler = continuation(call)
        self.method = call.method
""",
    ),
    (
        """\
                self.record(call.method, code)
                self.log(f"{call.method} {code.name}")
""",
        """\
                self.record(self.method, code)
                self.log(f"{self.method} {code.name}")
""",
    ),
)
