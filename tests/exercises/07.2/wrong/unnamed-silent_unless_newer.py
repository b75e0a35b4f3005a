"""Says Stored only for a newer version: a write-back or a resent copy gets no answer, and clients wait for ever."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.2/base/1.py",
    (
        "        ctx.reply(message, Stored())\n",
        "            ctx.reply(message, Stored())\n",
    ),
)
