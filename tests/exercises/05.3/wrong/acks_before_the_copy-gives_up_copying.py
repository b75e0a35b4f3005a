"""Takes n2 for dead after three tries and says yes alone: what was promised meanwhile dies with n1."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/right/parallel_copies_fenced.py",
    (
        """\
    patience = 0.15
    while True:
        try:
            return await ctx.rpc("n2", request, timeout_s=patience)
        except TimeoutError:
            patience = min(patience * 1.2, 0.8)
""",
        """\
    for _ in range(3):
        try:
            return await ctx.rpc("n2", request, timeout_s=0.25)
        except TimeoutError:
            pass
""",
    ),
)
