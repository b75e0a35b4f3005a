"""Closes in a finally, so each call has its own connection. Breaks 'one connection, kept from call to call'."""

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
        finally:
            self.close()
""",
    ),
)
