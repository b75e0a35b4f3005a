"""Stores each version that comes, without comparing: a late message puts an old value back."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.2/base/1.py",
    (
        """\
        if message.number > self.mine(message.key)[0]:
            self.kept[message.key] = [message.number, message.value]
            ctx.save(kept=self.kept)
""",
        """\
        self.kept[message.key] = [message.number, message.value]
        ctx.save(kept=self.kept)
""",
    ),
)
