"""Break requirement 6: two transfers of the same amount are in flight on one channel."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.4/right/slices_of_channel_logs.py",
    (
        "channels[sender] = self.logs[sender][starts[sender] :]",
        "channels[sender] = list(dict.fromkeys(self.logs[sender][starts[sender] :]))",
    ),
)
