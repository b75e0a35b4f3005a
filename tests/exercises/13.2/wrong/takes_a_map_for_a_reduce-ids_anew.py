"""Numbers the reduces from 0 again: a late answer of a map is taken for that of a reduce."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/13.2/right/table_of_times.py",
    (
        """\
            first = len(self.job.texts)
            self.open = {first + part: [found[part] for found in self.results] for part in range(3)}
""",
        """\
            self.open = {part: [found[part] for found in self.results] for part in range(3)}
""",
    ),
)
