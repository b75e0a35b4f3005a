"""Says Stored only for a newer version: a write-back or a resent copy gets no answer, and clients wait for ever."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/07.2/1.py",
    (
        "        ctx.reply(message, Stored())\n",
        "            ctx.reply(message, Stored())\n",
    ),
)
