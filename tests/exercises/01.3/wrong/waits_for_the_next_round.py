"""New values wait until the timer goes off, at every node on their way."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.3/base/1.py",
    ("                    ctx.send(peer, Gossip(new))\n", ""),
    (
        """\
                ctx.send(peer, Gossip(sorted(values)))
        ctx.set_timer("resend", 0.3)
""",
        """\
                ctx.send(peer, Gossip(sorted(values)))
        ctx.set_timer("resend", 1.0)
""",
    ),
)
