"""A participant that never inquires forgets an abort that overtakes its Prepare.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.1/right/logs_start_and_resends.py",
    (
        'record = self.records.setdefault(message.txid, ["aborted", None])',
        'record = self.records.get(message.txid, ["aborted", None])',
    ),
)
