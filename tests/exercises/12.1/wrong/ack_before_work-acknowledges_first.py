"""Acknowledges before the effect, so a death in between loses the job. Breaks 'nothing is lost, whatever dies'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.1/right/script_and_generator.py",
    (
        """\
        store.eval(ADD_ONCE, 2, "sums", "total", job_id, value)
        channel.basic_ack(method.delivery_tag)
""",
        """\
        channel.basic_ack(method.delivery_tag)
        store.eval(ADD_ONCE, 2, "sums", "total", job_id, value)
""",
    ),
)
