"""A recorded abort (None) counts as no record.

Model-written.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/18/right/delayed_handoff.py",
    (
        "        results = self.records.setdefault(attempt, results)\n",
        "        results = self.records[attempt] = self.records.get(attempt) or results\n",
    ),
)
