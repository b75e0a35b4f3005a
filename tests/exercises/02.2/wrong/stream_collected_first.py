"""Makes a list of a stream before it hands it on."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.2/base/1.py",
    (
        "yield from method(argument, context) if handler.response_streaming else [method(argument, context)]",
        "replies = list(method(argument, context)) if handler.response_streaming else [method(argument, context)]",
    ),
    (
        """\
                self.log(f"{call.method} {code.name}")
""",
        """\
                self.log(f"{call.method} {code.name}")
            yield from replies
""",
    ),
)
