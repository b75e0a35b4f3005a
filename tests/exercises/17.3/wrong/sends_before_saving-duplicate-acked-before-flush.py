"""With group commit, a follower acknowledges a request that adds nothing at once, although its entries are not saved
yet.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "group_commit_learners",
    ("        match, hint = (self", "        before = self.term, self.end\n        match, hint = (self"),
    (
        "        self.post(sender, AppendEntriesResponse(self.term, match is not None, match, hint))",
        '        send = ctx.send if before == (self.term, self.end) and self.term == ctx.load("disk", '
        '{}).get("term") else self.post\n'
        "        send(sender, AppendEntriesResponse(self.term, match is not None, match, hint))",
    ),
)
