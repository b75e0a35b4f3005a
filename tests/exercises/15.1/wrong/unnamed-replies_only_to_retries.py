"""The first Book request is never answered."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.1/base/1.py",
    ("            ctx.reply(request, BookResult(txid, commit))\n", ""),
)
