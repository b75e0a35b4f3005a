"""The handler that drains the queue queries its own item for every request.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.1/right/two_workers.py",
    (
        'price = await ctx.rpc("db", PriceQuery(request.item), timeout_s=60)',
        'price = await ctx.rpc("db", PriceQuery(message.item), timeout_s=60)',
    ),
)
