"""n1 stores and lists a commit before n2 has it.

Model-written.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/05.3/follower_fetches.py",
    ('        if ctx.me == "n1":\n            await ask(ctx, CommitOffsets(dict(message.offsets)))\n', ""),
    (
        "        ctx.save(commits=self.commits)\n",
        "        ctx.save(commits=self.commits)\n"
        '        if ctx.me == "n1":\n            await ask(ctx, CommitOffsets(dict(message.offsets)))\n',
    ),
)
