"""Looks the key up without a default. Breaks "answer the four requests": a poll of a key to which nobody has sent
anything yet ends in a KeyError."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/base/2.py",
    (
        "msgs[key] = [[offset, msg] for offset, msg in enumerate(self.logs.get(key, [])) if offset >= begin]",
        "msgs[key] = [[offset, msg] for offset, msg in enumerate(self.logs[key]) if offset >= begin]",
    ),
)
