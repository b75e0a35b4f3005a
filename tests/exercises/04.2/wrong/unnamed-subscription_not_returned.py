"""serve returns nothing. Breaks 'and returns the subscription'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.2/right/callback_and_request.py",
    (
        """\
    subscription = await nc.subscribe(subject, queue="workers", cb=answer)
    await nc.flush()
    await nc.flush()
    return subscription
""",
        """\
    await nc.subscribe(subject, queue="workers", cb=answer)
    await nc.flush()
    await nc.flush()
""",
    ),
)
