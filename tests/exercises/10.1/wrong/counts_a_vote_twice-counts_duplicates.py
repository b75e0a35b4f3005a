"""Keeps voters in a list: a vote that arrives twice counts twice, and a minority elects a second leader."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.1/right/set_of_voters.py",
    ("self.voters = {ctx.me}", "self.voters = [ctx.me]"),
    ("self.voters.add(sender)", "self.voters.append(sender)"),
)
