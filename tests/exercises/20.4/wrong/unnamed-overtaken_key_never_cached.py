"""A key whose fill was once overtaken is never cached again."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.4/base/1.py",
    ("        self.entries = {}\n", "        self.entries = {}\n        self.overtaken = set()\n"),
    (
        "        if epoch == self.epochs[key]:\n",
        """\
        if epoch != self.epochs[key]:
            self.overtaken.add(key)
        if key not in self.overtaken:
""",
    ),
)
