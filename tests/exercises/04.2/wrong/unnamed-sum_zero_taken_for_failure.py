"""Tests the sum for truth, so a sum of 0 comes out as 'failed'. Breaks 'no outcome is taken for another'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.2/right/callback_and_request.py",
    (
        """\
    if "error" in reply:
        return "failed", reply["error"]
    return "done", reply["sum"]
""",
        """\
    if reply.get("sum"):
        return "done", reply["sum"]
    return "failed", reply.get("error")
""",
    ),
)
