"""Gives each worker a group name of its own, so each gets every request. Breaks 'two workers share the
requests'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.2/right/callback_and_request.py",
    (
        """\
import json
""",
        """\
import json
import uuid
""",
    ),
    (
        'subscription = await nc.subscribe(subject, queue="workers", cb=answer)',
        'subscription = await nc.subscribe(subject, queue=f"worker-{uuid.uuid4().hex}", cb=answer)',
    ),
)
