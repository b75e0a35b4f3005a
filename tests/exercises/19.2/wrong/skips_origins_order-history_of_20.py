"""Break requirement 4: a message overtakes more than 20 predecessors."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.2/right/history_in_batches.py",
    ("ctx.send(peer, History(list(self.log)))", "ctx.send(peer, History(self.log[-20:]))"),
)
