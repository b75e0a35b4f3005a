"""what is dead needs no care: acknowledged first, then published to queue.dead"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.2/base/2.py",
    (
        """\
            target = f"{queue}.wait.{delays_ms[failures]}" if failures < len(delays_ms) else f"{queue}.dead"
""",
        """\
            target = f"{queue}.wait.{delays_ms[failures]}" if failures < len(delays_ms) else f"{queue}.dead"
            if failures >= len(delays_ms):
                channel.basic_ack(method.delivery_tag)
                channel.basic_publish("", target, body, properties, mandatory=True)
                continue
""",
    ),
)
