"""SayHelloToAll alone never looks whether its caller is there. Breaks 'Stop working when the caller has gone'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.1/right/plain_loops_in_each_method.py",
    (
        """\
                if not context.is_active():
                    return HelloResponse()
""",
        "",
    ),
)
