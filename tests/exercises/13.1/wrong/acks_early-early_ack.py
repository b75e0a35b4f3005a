"""No acks_late: an invoice is lost when the whole worker dies."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/13.1/right/decorator_and_script.py",
    (
        '@app.task(name="book", acks_late=True, retry_on_worker_lost=True, default_retry_delay=1, max_retries=5)',
        '@app.task(name="book", retry_on_worker_lost=True, default_retry_delay=1, max_retries=5)',
    ),
)
