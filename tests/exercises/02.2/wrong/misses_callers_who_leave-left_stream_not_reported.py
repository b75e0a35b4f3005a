"""Only Exception is caught around a stream, so one that is closed at its yield is never reported. Breaks 'CANCELLED
if it left a stream of replies'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.2/right/separate_refusing_handler.py",
    (
        """\
            except GeneratorExit:
                ended(context, grpc.StatusCode.CANCELLED)
                raise
""",
        "",
    ),
)
