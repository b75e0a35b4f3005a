"""A snapshot omits the sessions of a shard that is being handed over.

Model-written.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/18/right/ordered_locks.py",
    (
        "for holder in holders)\n\n    def snapshot(self):\n",
        "for holder in holders)\n\n    def snapshot(self):\n"
        "        self = copy.deepcopy(self)\n"
        "        for move in self.outgoing:\n"
        '            move["state"]["sessions"] = {}\n',
    ),
)
