"""A restarted follower counts a vote from before its crash (model-written)."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.1/right/paper_names_countdown.py",
    (
        """\
        if self.role != "candidate" or message.term < self.current_term:
""",
        """\
        if not hasattr(self, "undecided"):
            self.undecided = list(ctx.peers)
            self.votes_needed = (len(ctx.peers) + 1) // 2
        if self.role == "leader" or message.term < self.current_term:
""",
    ),
)
