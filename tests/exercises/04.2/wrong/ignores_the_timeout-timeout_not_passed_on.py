"""Forgets to pass timeout_s, so the client's half second applies. Breaks 'unknown: no answer within timeout_s'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.2/right/callback_and_request.py",
    (
        "message = await nc.request(subject, request, timeout=timeout_s)",
        "message = await nc.request(subject, request)",
    ),
)
