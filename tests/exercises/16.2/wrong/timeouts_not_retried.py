"""Report a timeout to the user at once."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.2/base/1.py",
    (
        """\
        except TimeoutError:
            return None
""",
        """\
        except TimeoutError:
            return Error(UNAVAILABLE, "timed out")
""",
    ),
)
