"""Stops at the first refusal: later orders for other queues are missing."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/06.2/right/index_and_reconnect.py",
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
