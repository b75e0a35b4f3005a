"""Opens, calls, closes."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.3/base/2.py",
    (
        """\
        except TTransport.TTransportException:
            self.close()
            raise
""",
        """\
        finally:
            self.close()
""",
    ),
)
