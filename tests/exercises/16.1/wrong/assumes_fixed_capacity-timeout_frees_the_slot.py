"""A short timeout frees the slot while the database still executes the query.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.1/right/two_workers.py",
    (
        """\
            price = await ctx.rpc("db", PriceQuery(request.item), timeout_s=60)
""",
        """\
            try:
                price = await ctx.rpc("db", PriceQuery(request.item), timeout_s=0.1)
            except TimeoutError:
                price = Error(UNAVAILABLE, "timeout")
""",
    ),
)
