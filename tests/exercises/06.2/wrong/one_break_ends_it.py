"""The first lost connection is the end."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/06.2/right/one_by_one.py",
    (
        """\
        except pika.exceptions.AMQPConnectionError:
            time.sleep(0.2)
""",
        """\
        finally:
            time.sleep(0)
""",
    ),
)
