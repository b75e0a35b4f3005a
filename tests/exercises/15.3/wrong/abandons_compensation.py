"""The orchestrator gives up on a compensation after three seconds."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.3/wrong/compensates_after_pivot.py",
    (
        """\
    AFTER_FAILURE = {"reserve": "release", "charge": "refund", "ship": "refund"}
""",
        """\
    AFTER_FAILURE = {
        "reserve": "release",
        "charge": "refund",
        "ship": "refund",
        "refund": "release",
        "release": "canceled",
    }
""",
    ),
    ('may_give_up = saga["step"] in ("reserve", "charge", "ship")', 'may_give_up = saga["step"] != "ship"'),
)
