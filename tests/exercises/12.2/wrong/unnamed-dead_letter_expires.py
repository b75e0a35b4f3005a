"""each copy gets the expiration of its delay, also the one in queue.dead: there it vanishes"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.2/base/2.py",
    (
        """\
            properties.headers = headers
""",
        """\
            properties.headers = headers
            properties.expiration = str(delays_ms[min(failures, len(delays_ms) - 1)])
""",
    ),
)
