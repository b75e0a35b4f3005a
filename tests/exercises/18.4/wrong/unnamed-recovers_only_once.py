"""An agent recovers only one transaction on the same keys, because it never clears its record of that."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/18/right/ordered_locks.py",
    ("        self.waiting_since = {}\n", "        self.waiting_since = {}\n        self.recovering = {}\n"),
    (
        "            if ctx.now() - self.waiting_since[name] >= RECOVERY_AFTER_S:\n",
        """\
            if ctx.now() - self.waiting_since[name] >= RECOVERY_AFTER_S:
                if self.recovering.setdefault(frozenset(keys_of(request)), name) != name:
                    continue
""",
    ),
)
