"""Sends the request a second time when half the time has passed, so the work may be done twice. Breaks 'ask sends
one request'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.2/right/callback_and_request.py",
    (
        """\
        message = await nc.request(subject, request, timeout=timeout_s)
""",
        """\
        try:
            message = await nc.request(subject, request, timeout=timeout_s / 2)
        except nats.errors.TimeoutError:
            message = await nc.request(subject, request, timeout=timeout_s / 2)
""",
    ),
)
