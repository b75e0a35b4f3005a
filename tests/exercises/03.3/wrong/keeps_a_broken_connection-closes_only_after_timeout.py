"""Closes only after a timeout, so a connection that is gone is used for ever. Breaks 'the next one opens
another'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.3/base/1.py",
    (
        """\
        except Exception:
            self.close()
""",
        """\
        except TTransport.TTransportException as error:
            if error.type in (error.TIMED_OUT, error.NOT_OPEN):
                self.close()
""",
    ),
)
