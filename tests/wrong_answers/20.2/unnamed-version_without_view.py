"""The backup compares only the counters of two versions, across views."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/20.2/ships_whole_state.py",
    ("message.version > self.version:", "message.version[1] > self.version[1]:"),
)
