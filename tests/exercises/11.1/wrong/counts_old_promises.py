"""Any promise counts, whichever ballot it is for."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/base/1.py",
    (
        """\
    def on_promise(self, message, sender, ctx):
        if self.waiting and message.ballot == self.ballot:
""",
        """\
    def on_promise(self, message, sender, ctx):
        if self.waiting:
""",
    ),
)
