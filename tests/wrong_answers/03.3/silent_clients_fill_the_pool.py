"""Ten threads for all."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/03.3/2.py",
    ("TServer.TThreadedServer", "TServer.TThreadPoolServer"),
)
