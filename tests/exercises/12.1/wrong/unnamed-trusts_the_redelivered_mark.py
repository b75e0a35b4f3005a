"""Looks for a duplicate only if the message is marked redelivered, so a job sent twice counts twice. Breaks 'Each
job counts once, however often it comes'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.1/right/script_and_generator.py",
    (
        """\
        store.eval(ADD_ONCE, 2, "sums", "total", job_id, value)
""",
        """\
        if method.redelivered:
            store.eval(ADD_ONCE, 2, "sums", "total", job_id, value)
        else:
            store.pipeline().hset("sums", job_id, value).incrby("total", value).execute()
""",
    ),
)
