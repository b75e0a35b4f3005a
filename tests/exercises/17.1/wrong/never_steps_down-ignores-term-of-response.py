"""A leader ignores a later term in a response.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    (
        '        self.see_term(message.term, ctx)\n        if self.role != "leader" or',
        '        if self.role != "leader" or',
    ),
)
