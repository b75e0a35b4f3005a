"""The server looks for duplicates only when a request arrives.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "polling_batches",
    ("if client is None or number > latest:", "if client is None or number >= latest:"),
)
