"""Break requirement 6: an old ping just before the crash of the primary prevents the promotion."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.1/right/changes_on_pings_only.py",
    (
        "self.acked |= message.acked == self.view.number",
        "self.acked = message.acked == self.view.number",
    ),
)
