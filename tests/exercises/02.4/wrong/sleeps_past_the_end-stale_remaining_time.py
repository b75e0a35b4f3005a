"""Compares each delay with the time that remained before the call."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.4/right/names_its_argument.py",
    (
        """\
        while True:
""",
        """\
        while True:
            began = time.monotonic()
""",
    ),
    (
        "if error.code() is not grpc.StatusCode.UNAVAILABLE or time.monotonic() + wait >= ends:",
        "if error.code() is not grpc.StatusCode.UNAVAILABLE or began + wait >= ends:",
    ),
)
