"""The server remembers appended requests forever, and drops their retries unless they were applied.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    (
        "        self.changes = []\n        self.votes",
        "        self.changes = []\n        self.appended = set()\n        self.votes",
    ),
    (
        "        self.waiting[self.last() + 1]",
        "        key = (request.client_id, request.sequence)\n"
        "        if request.client_id and key in self.appended and self.sessions.get(key[0], [0])[0] < "
        "key[1]:\n"
        "            return\n"
        "        self.appended.add(key)\n"
        "        self.waiting[self.last() + 1]",
    ),
)
