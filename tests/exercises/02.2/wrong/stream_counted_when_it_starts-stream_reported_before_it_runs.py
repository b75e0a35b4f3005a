"""The stream's wrapper returns the generator and does not go through it, so OK is recorded before the first reply.
Breaks 'When a call is over, record the code that its caller gets'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.2/right/one_context_manager.py",
    ("yield from method(request, context)", "return method(request, context)"),
)
