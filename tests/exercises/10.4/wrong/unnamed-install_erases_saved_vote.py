"""Saves an installed snapshot together with an empty vote, and can vote again after a restart (model-written)."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.4/right/paper_names_one_record.py",
    (
        "request.state, entries)\n        ctx.save(",
        "request.state, entries)\n        ctx.save(vote=None, ",
    ),
)
