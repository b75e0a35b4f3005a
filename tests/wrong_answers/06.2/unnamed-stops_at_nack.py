"""Stops at the first refusal: later orders for other queues are missing."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/06.2/index_and_reconnect.py",
    (
        """\
        except (UnroutableError, NackError):
            done += 1
""",
        """\
        except UnroutableError:
            done += 1
        except NackError:
            break
""",
    ),
)
