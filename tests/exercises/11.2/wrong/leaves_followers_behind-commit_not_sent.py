"""Does not tell the followers that the log counts, so they show fewer changes until somebody writes."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/base/1.py",
    (
        """\
            for peer in ctx.peers:
                ctx.send(peer, Commit(epoch, count))
""",
        "",
    ),
)
