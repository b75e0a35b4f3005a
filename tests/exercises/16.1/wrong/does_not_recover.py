"""The estimated service time only rises, so bursts and normal load are shed after a slowdown.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.1/right/estimated_wait.py",
    (
        "if self.in_flight >= 18 or (self.in_flight + 1) * self.service_s > 0.6:",
        "if self.in_flight >= 18 or (self.in_flight + 1) * self.service_s > 0.55:",
    ),
    (
        "self.service_s += 0.25 * (sample - self.service_s)",
        "self.service_s = max(self.service_s, sample)",
    ),
)
