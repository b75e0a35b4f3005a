"""Catches only ValueError, KeyError and TypeError, so any other exception of compute leaves the request unanswered.
Breaks the error answer 'for one that cannot be done'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.2/right/callback_and_request.py",
    (
        "except Exception as error:",
        "except (ValueError, KeyError, TypeError) as error:",
    ),
)
