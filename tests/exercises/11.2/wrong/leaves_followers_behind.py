"""Breaks “then all connected nodes have the same changes”: nobody tells the followers what counts now, and until
the next write they show less than the leader."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/base/3.py",
    (
        """\
        for peer in ctx.peers:
            ctx.send(peer, Commit(epoch, len(best.log)))
""",
        "",
    ),
)
