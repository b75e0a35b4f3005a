"""Does not cancel the timer at the end, and so pings 6. Breaks "after the fifth, be silent"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/00.2/right/one_timer_set_anew.py",
    (
        """\
        else:
            ctx.cancel_timer("again")
""",
        "",
    ),
)
