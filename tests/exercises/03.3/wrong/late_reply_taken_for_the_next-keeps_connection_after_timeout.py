"""Closes after every error except a timeout, since the connection still lives. Breaks 'a late reply is never taken
for that of another call'."""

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
        except Exception as error:
            if getattr(error, "type", None) != TTransport.TTransportException.TIMED_OUT:
                self.close()
""",
    ),
)
