"""A leader that is deposed while it collects a batch keeps that batch, and never starts another."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/17/right/async_batching.py",
    (
        "        self.batch.append(message)\n",
        "        if self.leading != self.term:\n"
        "            ctx.reply(message, c.not_leader_response(message, self.leader))\n"
        "            return\n"
        "        self.batch.append(message)\n",
    ),
    (
        "        callers, self.batch = self.batch, []\n",
        "        if self.leading != self.term:\n            return\n        callers, self.batch = self.batch, []\n",
    ),
)
