"""Prints the error, and keeps it from its caller."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.3/wrong/returns_nothing_for_a_timeout.py",
    (
        """\
            self.stack.open()
""",
        """\
            try:
                self.stack.open()
            except TTransport.TTransportException:
                self.close()
                raise
""",
    ),
    (
        """\
        except TTransport.TTransportException:
            self.close()
            return None
""",
        """\
        except TTransport.TTransportException as error:
            print("call failed:", error)
            self.close()
""",
    ),
)
