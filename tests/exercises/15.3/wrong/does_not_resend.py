"""A reservation or a charge is sent only once."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.3/base/1.py",
    (
        """\
            except TimeoutError:
""",
        """\
            except TimeoutError:
                if may_give_up:
                    return False
""",
    ),
)
