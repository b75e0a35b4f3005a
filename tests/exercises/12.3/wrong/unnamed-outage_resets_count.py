"""Begins the text anew when the server has gone: earlier failures are forgotten, and it gets more than three
tries."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.3/right/one_by_one.py",
    (
        """\
            except gearman.errors.GearmanError:
""",
        """\
            except gearman.errors.GearmanError:
                failures = 0
""",
    ),
)
