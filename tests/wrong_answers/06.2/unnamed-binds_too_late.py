"""The queue is bound when the first orders are gone."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/06.2/one_by_one.py",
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
