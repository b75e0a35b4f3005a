"""Free a slot after a short timeout, while the database still has the query."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.1/right/one_query_at_a_time.py",
    (
        """\
    max_in_flight = 1
    min_remaining_s = 0.155
""",
        """\
    max_in_flight = 20
    min_remaining_s = 0.35
""",
    ),
    (
        'price = await ctx.rpc("db", PriceQuery(request.item), timeout_s=10)',
        'price = await ctx.rpc("db", PriceQuery(request.item), timeout_s=0.2)',
    ),
)
