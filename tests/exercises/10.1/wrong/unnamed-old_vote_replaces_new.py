"""A delayed vote from an earlier term replaces the same voter's current one."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.1/right/latest_grant_term.py",
    ("max(message.term, self.granted_in.get(sender, 0))", "message.term"),
)
