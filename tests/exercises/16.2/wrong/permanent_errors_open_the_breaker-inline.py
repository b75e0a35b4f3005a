"""NOT_FOUND is passed on without a retry, but it counts as a failure for the breaker.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.2/right/bucket_and_counter.py",
    (
        """\
                self.probing = False
""",
        """\
                self.probing = False
            if isinstance(response, Error):
                self.failures += 1
                if self.failures >= 5:
                    self.open_until = ctx.now() + 1
                ctx.reply(message, response)
                return
""",
    ),
)
