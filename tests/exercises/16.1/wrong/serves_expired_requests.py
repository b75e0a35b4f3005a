"""Bound the queue, but never look at a deadline."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.1/right/one_query_at_a_time.py",
    (
        """\
    max_in_flight = 1
    min_remaining_s = 0.155""",
        "    max_in_flight = 2",
    ),
    (
        """\
            if request.deadline - ctx.now() < self.min_remaining_s:
                ctx.reply(request, Error(UNAVAILABLE, "too little time is left"))
            else:
                self.in_flight += 1
                ctx.spawn(self.serve(request, ctx))""",
        """\
            self.in_flight += 1
            ctx.spawn(self.serve(request, ctx))""",
    ),
)
