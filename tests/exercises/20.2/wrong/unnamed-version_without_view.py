"""The backup compares only the counters of two versions, across views."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.2/right/ships_whole_state.py",
    ("message.version > self.version:", "message.version[1] > self.version[1]:"),
)
