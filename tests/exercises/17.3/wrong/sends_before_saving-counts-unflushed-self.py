"""With group commit, the leader sends entries at once and counts itself before its write.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "group_commit_learners",
    ("self.durable if s ==", "self.end if s =="),
    (
        "        self.pending[self.end, self.term] = request\n",
        "        self.pending[self.end, self.term] = request\n"
        "        if not self.outbox:\n"
        "            for peer, progress in self.peers.items():\n"
        "                self.ctx.send(peer, self.request_for(progress))\n",
    ),
    ('"flush", 0.004', '"flush", 0.01'),
)
