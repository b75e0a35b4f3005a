"""A restarted orchestrator runs each unfinished saga from its first step."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.3/base/1.py",
    (
        """\
        for order_id in self.sagas:
""",
        """\
        for order_id, saga in self.sagas.items():
            if saga["step"] in ("charge", "ship"):
                saga["step"] = "reserve"
""",
    ),
)
