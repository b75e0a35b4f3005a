"""Takes a lock that lasts for an hour, and remembers the finished IDs for a day."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.1/right/keeps_ids_for_a_day.py",
    (
        '                store.eval(BOOK, 2, "sums", "total", name, value)',
        """\
                with store.lock(f"lock:{name}", timeout=3600):
                    store.eval(BOOK, 2, "sums", "total", name, value)""",
    ),
)
