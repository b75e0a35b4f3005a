"""A refused call is neither recorded nor logged. Breaks 'When a call is over, refused ones too'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.2/right/separate_refusing_handler.py",
    ("            report(grpc.StatusCode.UNAUTHENTICATED)\n", ""),
)
