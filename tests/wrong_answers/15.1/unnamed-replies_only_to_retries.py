"""The first Book request is never answered."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/15.1/1.py",
    ("            ctx.reply(request, BookResult(txid, commit))\n", ""),
)
