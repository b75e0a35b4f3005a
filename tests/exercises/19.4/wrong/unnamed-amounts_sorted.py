"""Break requirement 6: a larger transfer precedes a smaller one in flight."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.4/right/slices_of_channel_logs.py",
    (
        "channels[sender] = self.logs[sender][starts[sender] :]",
        "channels[sender] = sorted(self.logs[sender][starts[sender] :])",
    ),
)
