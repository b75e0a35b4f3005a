"""Does not save what it accepts, so after crashes a chosen value is forgotten and another is chosen."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/right/handlers_and_timer.py",
    ("ctx.save(promised=self.promised, accepted=self.accepted)", "ctx.save(promised=self.promised)"),
)
