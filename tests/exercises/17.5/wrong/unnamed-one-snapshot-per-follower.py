"""A leader sends no further snapshot to a follower that has acknowledged one in this term."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/17/right/pre_vote_read_index.py",
    ("        self.joining = None\n\n", "        self.joining = None\n        self.restored = set()\n\n"),
    (
        '        if first <= store.base["index"]:\n',
        '        if first <= store.base["index"]:\n            if peer in self.restored:\n                return\n',
    ),
    (
        "        if response.success:\n",
        "        if response.success:\n"
        '            if self.next.get(peer, 0) <= self.node.store.base["index"] <= response.match_index:\n'
        "                self.restored.add(peer)\n",
    ),
)
