"""Greets only once in a language that a request lists twice."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.1/right/one_shared_generator.py",
    (
        "for language in request.languages:",
        "for language in dict.fromkeys(request.languages):",
    ),
)
