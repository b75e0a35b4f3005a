"""Returns when its place is gone with its session, though work never told it to leave."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.3/right/looks_each_round.py",
    (
        "    while True:",
        """\
    joined = False
    while True:""",
    ),
    (
        "            if mine is None:",
        """\
            if mine is None and joined:
                return
            joined = mine is not None
            if mine is None:""",
    ),
)
