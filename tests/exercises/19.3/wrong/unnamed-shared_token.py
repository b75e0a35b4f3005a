"""All sessions of a gateway share one vector.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.3/base/1.py",
    (
        """\
        needed = request.token or {}
""",
        """\
        needed = vars(self).setdefault("needed", {})
        for origin, count in (request.token or {}).items():
            needed[origin] = max(count, needed.get(origin, 0))
""",
    ),
)
