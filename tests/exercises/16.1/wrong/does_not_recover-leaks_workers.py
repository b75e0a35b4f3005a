"""A worker that rejects the last request in the queue returns without freeing its slot.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.1/right/two_workers.py",
    (
        """\
                ctx.reply(request, Error(UNAVAILABLE, "overloaded"))
""",
        """\
                ctx.reply(request, Error(UNAVAILABLE, "overloaded"))
                if not self.queue:
                    return
""",
    ),
)
