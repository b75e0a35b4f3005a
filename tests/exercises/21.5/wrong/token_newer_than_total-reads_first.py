"""The reporter reads the total before it competes for the lease."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        "        if token := ",
        '        cents = sum(map(int, store.hvals("raised")))\n        if token := ',
    ),
    (
        '            cents = sum(map(int, store.hvals("raised")))\n',
        "",
    ),
)
