"""Takes an empty result for none: when a part has no words, its reduce is given out for ever."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/13.2/right/id_per_attempt.py",
    (
        'if piece["result"] is None and (piece["at"] is None or ctx.now() > piece["at"] + 2):',
        'if not piece["result"] and (piece["at"] is None or ctx.now() > piece["at"] + 2):',
    ),
    ('if piece["result"] is None:', 'if not piece["result"]:'),
    ("if None in results:", "if not all(results):"),
)
