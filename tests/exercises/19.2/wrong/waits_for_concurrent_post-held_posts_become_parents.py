"""Break requirement 5: a post waits for one that its origin had received but not delivered."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.2/right/parents_named_by_text.py",
    ("ctx.send(peer, post)", "ctx.send(peer, Linked(post.text, post.parents + list(self.held)))"),
)
