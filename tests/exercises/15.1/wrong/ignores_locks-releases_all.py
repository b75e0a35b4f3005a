"""An abort releases the locks of other transactions too."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.1/base/1.py",
    (
        "self.locks = {item: holder for item, holder in self.locks.items() if holder != txid}",
        "self.locks = {}",
    ),
)
