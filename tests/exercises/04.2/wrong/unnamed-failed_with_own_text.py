"""ask replaces the worker's error by a fixed text. Breaks '(failed, error): what the worker said'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.2/right/callback_and_request.py",
    (
        'return "failed", reply["error"]',
        'return "failed", "the worker could not do it"',
    ),
)
