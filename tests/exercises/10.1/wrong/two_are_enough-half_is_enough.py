"""Takes half of the nodes for a majority: four nodes, cut in two pairs, have two leaders in a term."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.1/right/set_of_voters.py",
    (
        "if 2 * len(self.voters) > len(ctx.peers) + 1:",
        "if 2 * len(self.voters) > len(ctx.peers):",
    ),
)
