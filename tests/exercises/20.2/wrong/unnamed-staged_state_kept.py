"""A second transfer is merged into the state that the first one has staged."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.2/right/chunked_transfer.py",
    ('self.busy, self.staged = deque(), 0, False, {"data": {}, "sessions": {}}', "self.busy = deque(), 0, False"),
    (
        "        self.reset()\n        ctx.set_timer",
        '        self.staged = {"data": {}, "sessions": {}}\n        self.reset()\n        ctx.set_timer',
    ),
)
