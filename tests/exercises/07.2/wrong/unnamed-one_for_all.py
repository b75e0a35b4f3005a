"""Keeps one value for all keys: a read of one key gets what was written under another."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.2/base/1.py",
    (
        "return self.kept.get(key, [[0], None])",
        'return self.kept.get("value", [[0], None])',
    ),
    (
        "self.kept[message.key] = [message.number, message.value]",
        'self.kept["value"] = [message.number, message.value]',
    ),
)
