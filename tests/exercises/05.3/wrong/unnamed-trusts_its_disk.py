"""Breaks "an offset stands for one message for ever, whoever was told of it": n1 starts again and takes all that is on
its disk for copied; it shows a record that n2 never got, and n2 gives that offset to another one."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/base/1.py",
    (
        """\
        self.copied = ctx.load("copied", {})  # for each key up to which offset n2 has them
        if ctx.me == "n1":
            for key in self.logs:
                ctx.spawn(self.copy(key, self.end(key), ctx))
""",
        """\
        self.copied = {key: self.end(key) for key in self.logs}  # up to which offset n2 has them
""",
    ),
    ("            ctx.save(copied=self.copied)\n", ""),
)
