"""Each answer begins a new election, as the one who has answered may be dead by now."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.1/base/1.py",
    (
        """\
        ctx.cancel_timer("lead")
        ctx.set_timer("silence", 0.5)
""",
        """\
        ctx.cancel_timer("lead")
        for peer in ctx.peers:
            if peer > ctx.me:
                ctx.send(peer, Election())
""",
    ),
)
