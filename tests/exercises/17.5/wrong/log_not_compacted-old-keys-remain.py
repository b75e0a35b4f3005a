"""The server does not overwrite the disk keys of discarded entries.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "coroutines_per_entry_keys",
    (', **{f"e{i}": None for i in dropped}', ""),
)
