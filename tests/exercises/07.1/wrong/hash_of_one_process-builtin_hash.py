"""Uses Python's hash(), which differs in each process: two processes find different nodes."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.1/right/walk_clockwise.py",
    ("import hashlib\n", ""),
    (
        'return int.from_bytes(hashlib.sha256(text.encode()).digest()[:8], "big")',
        "return hash(text) % 2**64",
    ),
)
