"""Closes but does not raise again, so a late reply gives None. Breaks 'gets an exception'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.3/base/1.py",
    (
        """\
        except Exception:
            self.close()
            raise
""",
        """\
        except TTransport.TTransportException:
            self.close()
            return None
""",
    ),
)
