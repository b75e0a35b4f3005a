"""The server saves the sessions, so the replay after a restart skips their commands.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    ("        self.sessions = {}\n", '        self.sessions = dict(ctx.load("sessions", {}))\n'),
    ("snap=self.snap)", "snap=self.snap, sessions=self.sessions)"),
)
