"""Nobody commits."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/05.2/commits_each_job.py",
    ("        consumer.commit(message, asynchronous=False)\n", ""),
)
