"""Waits 20 ms for an answer, though there and back take up to 40: living leaders are passed over."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.1/right/asks_from_top.py",
    (
        "await ctx.rpc(peer, Election(), timeout_s=0.1)",
        "await ctx.rpc(peer, Election(), timeout_s=0.02)",
    ),
)
