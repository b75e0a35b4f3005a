"""Gives a connection up after a timeout only."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.3/base/2.py",
    (
        """\
        except TTransport.TTransportException:
            self.close()
""",
        """\
        except TTransport.TTransportException as error:
            if error.type == TTransport.TTransportException.TIMED_OUT:
                self.close()
""",
    ),
)
