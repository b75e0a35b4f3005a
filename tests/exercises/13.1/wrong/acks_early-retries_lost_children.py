from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/13.1/wrong/acks_early.py",
    (
        '@app.task(name="book")',
        '@app.task(name="book", retry_on_worker_lost=True, default_retry_delay=0)',
    ),
)
