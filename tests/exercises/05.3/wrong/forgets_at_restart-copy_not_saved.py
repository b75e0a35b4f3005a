"""n2 says CopyOk without saving: after its crash and the death of n1, promised messages are gone."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/right/parallel_copies_fenced.py",
    ("        ctx.save(logs=self.logs)\n", ""),
)
