"""The languages are sorted before they are greeted in. Breaks 'in each of its languages, in order'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.1/right/one_shared_generator.py",
    (
        "for language in request.languages:",
        "for language in sorted(request.languages):",
    ),
)
