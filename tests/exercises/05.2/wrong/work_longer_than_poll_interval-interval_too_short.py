"""Raises the poll interval to 20 s only: after a job of half a minute the commit is refused, and it comes again."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.2/right/commit_after_each.py",
    ('"max.poll.interval.ms": 120_000,', '"max.poll.interval.ms": 20_000,'),
)
