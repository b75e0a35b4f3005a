"""Three timeouts of 0.4 seconds take longer than the deadline.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.2/right/bucket_and_counter.py",
    (
        'return await ctx.rpc("db", PriceQuery(item), timeout_s=0.2)',
        'return await ctx.rpc("db", PriceQuery(item), timeout_s=0.4)',
    ),
)
