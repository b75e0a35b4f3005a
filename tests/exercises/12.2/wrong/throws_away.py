"""After the last attempt there is nothing left to do."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.2/base/1.py",
    (
        """\
            target = f"{queue}.retry.{delays_ms[failed]}" if failed < len(delays_ms) else f"{queue}.dead"
""",
        """\
            if failed == len(delays_ms):
                channel.basic_reject(method.delivery_tag, requeue=False)
                return
            target = f"{queue}.retry.{delays_ms[failed]}"
""",
    ),
)
