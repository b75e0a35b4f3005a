"""A failure of Take is not caught, so the customer gets UNKNOWN. Breaks 'Other failures end Buy with their own
code'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.4/right/asks_the_context_each_time.py",
    (
        """\
        try:
            self.depot.Take(order, timeout=self.budget(context))
        except grpc.RpcError as error:
            context.abort(error.code(), "could not take it")
""",
        """\
        self.depot.Take(order, timeout=self.budget(context))
""",
    ),
)
