"""Number the views in tens, prefer the latest spare, and also change the view on GetView."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.1/right/changes_on_pings_only.py",
    (
        "self.view = View(self.view.number + 1, primary, backup, members)",
        "self.view = View(self.view.number + 10, primary, backup, members)",
    ),
    ("return min(spares, default=None)", "return max(spares, key=self.seen.get, default=None)"),
    (
        "    def on_get_view(self, message, sender, ctx):",
        """\
    def on_get_view(self, message, sender, ctx):
        self.advance(ctx)""",
    ),
)
