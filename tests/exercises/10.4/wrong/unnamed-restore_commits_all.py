"""Takes all entries on the disk for committed at a start: entries that no majority has are carried out."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.4/right/one_save.py",
    (
        "self.last_applied = self.commit_index = count",
        "self.last_applied, self.commit_index = count, len(self.log)",
    ),
)
