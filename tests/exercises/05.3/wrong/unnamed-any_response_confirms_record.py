"""Any response of n2 about a key confirms the next record, even a late one for an earlier record."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/right/timers_no_rpc.py",
    (
        "            before = self.safe.get(key, 0)\n",
        """\
            before = self.safe.get(key, 0)
            count = min(before + 1, len(self.logs[key]))
""",
    ),
)
