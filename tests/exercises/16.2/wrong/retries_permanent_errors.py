"""Treat every error as temporary."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.2/base/1.py",
    (
        """\
        except RequestFailed as error:
            if error.code == UNAVAILABLE:
                return None
            return Error(error.code, error.text)
""",
        """\
        except RequestFailed:
            return None
""",
    ),
)
