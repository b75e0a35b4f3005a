"""Whatever is new, the neighbours are sent everything."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.3/base/1.py",
    ("ctx.send(peer, Gossip(new))", "ctx.send(peer, Gossip(self.values))"),
)
