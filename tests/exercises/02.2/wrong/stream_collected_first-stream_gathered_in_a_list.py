"""All replies of a stream are gathered before the first is passed on, so a conversation hangs. Breaks 'let a call
through' for all four kinds."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.2/right/four_branches_try_finally.py",
    (
        "for reply in function(request, context):",
        "for reply in list(function(request, context)):",
    ),
)
