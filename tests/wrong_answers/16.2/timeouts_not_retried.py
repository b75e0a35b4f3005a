"""Report a timeout to the user at once."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/16.2/1.py",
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
