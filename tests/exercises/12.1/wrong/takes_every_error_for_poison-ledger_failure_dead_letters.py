"""Dead-letters a good job when the ledger fails, so it never counts. Breaks 'nothing is lost, whatever dies'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.1/right/script_and_generator.py",
    (
        """\
        store.eval(ADD_ONCE, 2, "sums", "total", job_id, value)
""",
        """\
        try:
            store.eval(ADD_ONCE, 2, "sums", "total", job_id, value)
        except redis.RedisError:
            channel.basic_reject(method.delivery_tag, requeue=False)
            continue
""",
    ),
)
