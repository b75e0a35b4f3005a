"""A fetch returns a frozen copy of the shard from any configuration."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/18/right/two_phase_commit.py",
    (
        'return self.frozen.get(f"{number}/{shard}")',
        'return next((part for name, part in self.frozen.items() if name.endswith(f"/{shard}")), None)',
    ),
)
