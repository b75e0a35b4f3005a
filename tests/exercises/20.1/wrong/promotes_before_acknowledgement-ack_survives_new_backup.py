"""Break requirement 4: the backup is replaced, and the primary crashes before it acknowledges."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.1/right/changes_on_pings_only.py",
    (
        """\
        members = {name: self.latest[name] for name in (primary, backup) if name}
        self.acked = False
""",
        """\
        members = {name: self.latest[name] for name in (primary, backup) if name}
        self.acked = self.acked and primary == self.view.primary
""",
    ),
)
