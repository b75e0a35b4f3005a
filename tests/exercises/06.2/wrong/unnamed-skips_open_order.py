"""After a broken connection it goes on with the next order: the one in hand may be in no queue."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/06.2/right/index_and_reconnect.py",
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
