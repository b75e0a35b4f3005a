"""Ten threads for all."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.3/base/2.py",
    ("TServer.TThreadedServer", "TServer.TThreadPoolServer"),
)
