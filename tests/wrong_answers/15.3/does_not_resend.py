"""A reservation or a charge is sent only once."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/15.3/1.py",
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
