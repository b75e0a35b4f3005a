"""One pattern for on-call's two wishes: it gets only fires that are errors."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/06.1/right/pattern_table.py",
    ('"on-call": ["*.*.error.#", "*.fire.#"],', '"on-call": ["*.fire.error.#"],'),
)
