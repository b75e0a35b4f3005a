"""Gives a price one ack wait at a time, and asks again when it has not come."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.3/base/1.py",
    (
        """\
import asyncio
""",
        """\
import asyncio
import contextlib
""",
    ),
    (
        """\
                    amount = await price(order)
""",
        """\
                    while amount is None:
                        with contextlib.suppress(asyncio.TimeoutError):  # it hangs, ask again
                            amount = await asyncio.wait_for(price(order), ack_wait_s)
""",
    ),
)
