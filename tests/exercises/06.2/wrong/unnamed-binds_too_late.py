"""The queue is bound when the first orders are gone."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/06.2/right/one_by_one.py",
    ('                channel.queue_bind("orders", "shop", "order")\n', ""),
    (
        """\
                    del left[0]
""",
        """\
                    del left[0]
                    channel.queue_bind("orders", "shop", "order")
""",
    ),
)
