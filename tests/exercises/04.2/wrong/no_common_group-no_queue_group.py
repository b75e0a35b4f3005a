"""Subscribes without a queue group, so every worker answers every request. Breaks 'two workers share the requests,
each is answered once'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.2/right/callback_and_request.py",
    (
        'subscription = await nc.subscribe(subject, queue="workers", cb=answer)',
        "subscription = await nc.subscribe(subject, cb=answer)",
    ),
)
