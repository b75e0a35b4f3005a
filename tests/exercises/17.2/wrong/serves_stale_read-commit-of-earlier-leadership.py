"""A re-elected leader takes a commit in its earlier term for one in its current term."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/17/right/pre_vote_read_index.py",
    ("        self.pending = {}\n", "        self.pending = {}\n        self.has_committed = False\n"),
    (
        "            node.apply_through(index)\n",
        "            node.apply_through(index)\n            node.has_committed = True\n",
    ),
    ("<= confirmed and node.store.term(node.applied) == node.term:", "<= confirmed and node.has_committed:"),
)
