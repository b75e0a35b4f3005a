"""Goes on after a timeout."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.3/base/2.py",
    (
        """\
        try:
            return getattr(self.client, method)(*arguments)
        except TTransport.TTransportException:
            self.close()
            raise
""",
        """\
        return getattr(self.client, method)(*arguments)
""",
    ),
)
