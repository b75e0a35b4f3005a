"""Once first, it works without looking again, so it goes on beside the next one when it is cut off."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.3/right/looks_each_round.py",
    (
        """\
                leaving = not work()
""",
        """\
                while work():
                    pass
                leaving = True
""",
    ),
)
