"""An abort does not release the item."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.1/base/1.py",
    (
        """\
        if not message.commit:
            self.locks = {item: holder for item, holder in self.locks.items() if holder != txid}
""",
        "",
    ),
)
