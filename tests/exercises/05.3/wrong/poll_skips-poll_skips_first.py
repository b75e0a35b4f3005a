"""A poll gives what is behind the offset, not from it on: the first message is left out."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/right/parallel_copies_fenced.py",
    (
        "found[key] = [[offset, msg] for offset, msg in records if offset >= start]",
        "found[key] = [[offset, msg] for offset, msg in records if offset > start]",
    ),
)
