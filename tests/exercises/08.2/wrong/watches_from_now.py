"""The watch begins when it begins."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.2/right/reads_again_at_each_break.py",
    ("found, revision = read(url, prefix)", "found, _ = read(url, prefix)"),
    (
        "for _, key, value in changes(url, prefix, revision + 1):",
        "for _, key, value in changes(url, prefix):",
    ),
)
