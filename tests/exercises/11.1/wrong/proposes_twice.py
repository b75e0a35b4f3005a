"""Breaks “all clients are told the same value”: each promise after the majority sends Accept once more, perhaps
with another value under the same ballot."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/wrong/answers_one_client.py",
    ("self.waiting = [message]", "self.waiting.append(message)"),
    ("if message.ballot != self.ballot or self.majority(self.promises, ctx):", "if message.ballot != self.ballot:"),
)
