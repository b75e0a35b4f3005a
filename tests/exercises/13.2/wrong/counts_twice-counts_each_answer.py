"""Keeps each answer of a map, also the second for the same task: those words are counted twice."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/13.2/right/table_of_times.py",
    (
        """\
        if message.id in self.open:
""",
        """\
        if self.step == "map" and message.id not in self.open:
            self.results.append(message.data)
        elif message.id in self.open:
""",
    ),
)
