"""Does not say that a job may take long."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.2/right/commits_each_job.py",
    ('        "max.poll.interval.ms": 60_000,\n', ""),
)
