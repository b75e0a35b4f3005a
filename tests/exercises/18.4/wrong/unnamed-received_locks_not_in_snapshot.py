"""A snapshot omits the locks of a shard that has arrived from another group.

Model-written.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/18/right/ordered_locks.py",
    ("self.serving[str(shard)] = state\n", 'self.serving[str(shard)] = {**state, "arrived": list(state["locks"])}\n'),
    (
        "for holder in holders)\n\n    def snapshot(self):\n",
        "for holder in holders)\n\n    def snapshot(self):\n"
        "        self = copy.deepcopy(self)\n"
        "        for state in self.serving.values():\n"
        '            for client in state.pop("arrived", []):\n'
        '                state["locks"].pop(client, None)\n',
    ),
)
