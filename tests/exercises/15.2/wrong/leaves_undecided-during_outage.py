"""Leaves undecided transactions alone while a participant is down.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.2/right/batch_of_aborts.py",
    (
        """\
    txids = sorted({txid for some in found.values() for txid in some})
""",
        """\
    txids = sorted({txid for some in found.values() for txid in some})
    if len(found) < len(participants):
        txids = []
""",
    ),
    (
        """\
                for txid in found[name]:
""",
        """\
                for txid in found[name]:
                    if txid not in decisions:
                        continue
""",
    ),
)
