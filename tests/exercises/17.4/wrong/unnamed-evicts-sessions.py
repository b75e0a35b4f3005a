"""Only the latest 64 sessions are kept."""

from tests.lessons.edited_solution import edited

RaftNode = edited(
    "x-17",
    "RaftNode",
    (
        '        return session["result"]',
        '        self.sessions = dict(list(self.sessions.items())[-64:])\n        return session["result"]',
    ),
)
