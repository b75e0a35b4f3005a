"""The slot in use is kept in memory and not restored at a restart."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.4/right/alternating_slots.py",
    ('used = ctx.load("snapshot", ["slot_a", 0, 0])[0]', 'used = getattr(self, "used", "slot_a")'),
    ('free = "slot_b"', 'free = self.used = "slot_b"'),
)
