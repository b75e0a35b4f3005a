"""The timer is never reset by a heartbeat. When it expires, a flag tells whether one has arrived."""

from tests.lessons.edited_solution import edited

RaftNode = edited(
    "x-17",
    "RaftNode",
    ("TIMEOUT_S = 0.15", "TIMEOUT_S = 0.5"),
    ("ctx.now()\n        self.reset_election_timer()", "ctx.now()\n        self.has_heard = True"),
    (
        '            if self.role != "leader" and self.may',
        '            if getattr(self, "has_heard", False):\n'
        "                self.has_heard = False\n"
        '            elif self.role != "leader" and self.may',
    ),
)
