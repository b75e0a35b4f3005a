"""After a broken connection it goes on with the next order: the one in hand may be in no queue."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/06.2/index_and_reconnect.py",
    (
        """\
        except (AMQPError, OSError):
""",
        """\
        except (AMQPError, OSError):
            if channel is not None:
                done += 1
""",
    ),
)
